import EdgeMachine
import EdgeMemory
import EdgeTypes
import JSON

/// What became of a closed pool's units. The three counts add up to its units, and the fen of a rain
/// to its amount. Only a refund or an operator's decision can change them afterwards.
public struct PoolTotals: Hashable, Sendable {
    public let family: PoolFamily
    public let name: Text64
    /// Packets that were won, or units that are sold.
    public let granted: Int64
    public let returned: Int64
    public let quarantined: Int64
    /// These are 0 for a SKU.
    public let grantedFen: Fen
    public let returnedFen: Fen
    public let quarantinedFen: Fen

    var pool: PoolKey { .of(family, name) }

    /// `rain.settled` or `stock.closed`.
    var event: (type: EventType, subject: Text64, data: String) {
        let data = JSONObject.text { json in
            if family == .rain {
                json.add("rain", name.description)
                json.add("granted", granted)
                json.add("grantedFen", grantedFen)
                json.add("returned", returned)
                json.add("returnedFen", returnedFen)
                json.add("quarantined", quarantined)
                json.add("quarantinedFen", quarantinedFen)
            } else {
                json.add("sku", name.description)
                json.add("units", granted + returned + quarantined)
                json.add("sold", granted)
                json.add("returned", returned)
                json.add("quarantined", quarantined)
            }
        }
        return (family == .rain ? .rainSettled : .stockClosed, name, data)
    }

    func write(to fields: inout FieldWriter) {
        fields.put(flag: family == .stock)
        fields.put(name)
        for number in [granted, returned, quarantined, grantedFen, returnedFen, quarantinedFen] {
            fields.put(number)
        }
    }
}

extension PoolTotals {
    /// After a loss, the treasuries' doubtful units and those that no slice accounts for count as
    /// quarantined, since a user may have been told of them. Their amounts are unknown, so only the
    /// fen that an operator has returned count as returned then.
    ///
    /// - Parameters:
    ///   - slices: the sum of all slices' reports.
    ///   - doubtedByBranches: the sum of the branches' doubtful units.
    init(_ home: Treasury, _ slices: SliceTotals, doubtedByBranches: Int64 = 0) {
        precondition(home.isClosed && !home.isBranch)
        (family, name) = (home.definition.kind.family, home.definition.name)
        granted = slices.granted
        let rest = max(0, home.funded - granted)
        // A home that has lost an allotment still counts its units, which a slice may quarantine.
        let safe = max(0, rest - slices.quarantined)
        let doubtful = home.doubtfulUnits + doubtedByBranches
        let atHome = max(0, home.returned + home.unallotted - doubtful)
        returned = min(safe, atHome + slices.retired)
        quarantined = rest - returned
        let isRain = family == .rain
        grantedFen = isRain ? slices.grantedFen : 0
        let restFen = isRain ? max(0, home.definition.amountFen - grantedFen) : 0
        let hasLostUnits = quarantined > slices.quarantined
        quarantinedFen =
            hasLostUnits ? max(0, restFen - slices.retiredFen) : min(restFen, slices.quarantinedFen)
        returnedFen = restFen - quarantinedFen
    }

    init(reading reader: inout FieldReader) {
        family = reader.flag() ? .stock : .rain
        name = reader.text()
        let units: ClosedRange<Int64> = 0...(1 << 60)
        granted = reader.integer(in: units)
        returned = reader.integer(in: units)
        quarantined = reader.integer(in: units)
        grantedFen = reader.integer()
        returnedFen = reader.integer()
        quarantinedFen = reader.integer()
    }
}
