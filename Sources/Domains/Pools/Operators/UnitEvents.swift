import EdgeTypes
import JSON

extension Entry {
    /// The event of a refill or a resolution, from the entry alone. It is nil for other entries, and
    /// for those that were written before release 0.8.0.
    public var unitsEvent: (type: EventType, subject: Text64, data: String)? {
        switch self {
        case .poolFunded(_, let units, _, _, _, let sku?):
            let data = JSONObject.text { json in
                json.add("sku", sku.description)
                json.add("units", units)
                json.add("inTotals", flag: true)
            }
            return (.stockRefilled, sku, data)
        case .sliceResolved(_, _, let resolution, _, let resolved?):
            let isRain = resolved.family == .rain
            let word: String = resolution == .release ? "release" : "return"
            let data = JSONObject.text { json in
                let (subject, count): (StaticString, StaticString) =
                    isRain ? ("rain", "packets") : ("sku", "units")
                json.add(subject, resolved.name.description)
                json.add("resolution", word)
                json.add(count, resolved.units)
                if isRain { json.add("fen", resolved.fen) }
                json.add("inTotals", flag: resolved.isInTotals)
            }
            return (isRain ? .rainResolved : .stockResolved, resolved.name, data)
        default: return nil
        }
    }
}
