import EdgeMachine

extension ViewerMethod {
    /// The headings of the manual's table of methods.
    public static let manualColumns = [
        "method", "data", "caller", "class", "cost", "meaning", "result",
    ]

    /// The method's cells in that table, in Markdown.
    public var manualCells: [String] {
        // The room may be checked last, but a reader looks for it first.
        let ordered = spec.fields.filter(\.isRoom) + spec.fields.filter { !$0.isRoom }
        let required = ordered.filter(\.isRequired).map(\.manualText).joined(separator: ", ")
        let optional = ordered.filter { !$0.isRequired }.map(\.manualText).joined(separator: ", ")
        let data = [required, optional.isEmpty ? "" : "optionally " + optional]
            .filter { !$0.isEmpty }.joined(separator: "; ")
        let caller =
            switch spec.access {
            case .user: "user"
            case .subscriber: "subscriber"
            case .moderator: "moderator"
            case .host: "host"
            }
        let costText =
            switch spec.cost {
            case .local: "local"
            case .usersShard: "user's shard"
            case .shared: "shared"
            case .limited(let perSecond): "\(perSecond) a second"
            }
        return [
            "`\(spec.name)`", data, caller, importance.name, costText, spec.help, spec.replyHelp,
        ]
    }
}

extension MethodSpec.Field {
    fileprivate var isRoom: Bool { if case .room = kind { true } else { false } }

    fileprivate var manualText: String {
        var remarks = note.utf8CodeUnitCount > 0 ? [note.description] : []
        if case .count(let range, let fallback) = kind {
            if range.upperBound < .max { remarks.append("up to \(range.upperBound)") }
            if let fallback { remarks.append("\(fallback) by default") }
        }
        return "`\(name)`" + (remarks.isEmpty ? "" : " (\(remarks.joined(separator: ", ")))")
    }
}
