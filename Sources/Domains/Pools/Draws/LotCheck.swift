import EdgeTypes

/// Recomputes a draw's lots from its published shares. `downpour verify` and the simulator run it.
public struct LotCheck: Sendable {
    /// A row of `RAIN.SHARES` or `STOCK.SHARES`.
    public struct Share: Sendable {
        /// Counts from 1.
        public let round: Int64
        public let slice: Int64
        /// 0 if the region has no eligible entrant left, and serves in order of arrival.
        public let eligible: Int64
        public let units: Int64
        /// Nil if it was recorded before release 0.5.0.
        public let lot: DrawLot?
        public let salt: Bits256?

        /// Nil if a number is out of range.
        public init?(
            round: Int64, slice: Int64, eligible: Int64, units: Int64, lot: DrawLot?, salt: Bits256?
        ) {
            guard (0...Int64(UInt32.max)).contains(eligible), (0...eligible).contains(units) else {
                return nil
            }
            (self.round, self.slice, self.eligible, self.units) = (round, slice, eligible, units)
            (self.lot, self.salt) = (lot, salt)
        }
    }

    /// The shares that took effect, each region's in order. A failover may cut a lot short.
    public private(set) var allotted: [Share]
    /// The shares of each lot, by slice.
    public let lots: [DrawLot: [Share]]
    /// Nil if every lot follows from the seed and its salt.
    public private(set) var problem: String?

    public init(_ shares: [Share], seed: Bits256, family: PoolFamily) {
        var lots: [DrawLot: [Share]] = [:]
        for share in shares.sorted(by: { $0.slice < $1.slice }) where share.eligible > 0 {
            if let lot = share.lot { lots[lot, default: []].append(share) }
        }
        (self.lots, allotted) = (lots, shares.filter { $0.lot == nil })
        let earlier = allotted.count { $0.units > 0 }
        let order = lots.sorted { ($0.key.part, $0.key.number) < ($1.key.part, $1.key.number) }
        var allotments: [UInt32: Int] = [:]
        for (index, (lot, shares)) in order.enumerated() {
            let known = allotments[lot.part] ?? earlier
            // A late payment takes an allotment too, and no share records that.
            if lot.number > known, family == .rain || known == 0 {
                problem = problem ?? "the shares before lot \(lot.number) are missing"
            }
            problem = problem ?? Self.problem(of: lot, shares, seed: seed)
            allotments[lot.part] = Int(lot.number) + shares.count { $0.units > 0 }
            let next = order.dropFirst(index + 1).first?.key
            var left = next.flatMap { $0.part == lot.part ? $0.number - lot.number : nil } ?? .max
            for share in shares where share.units == 0 || left > 0 {
                allotted.append(share)
                if share.units > 0 { left -= 1 }
            }
        }
    }

    private static func problem(of lot: DrawLot, _ shares: [Share], seed: Bits256) -> String? {
        let name = "lot \(lot.number) of round \(shares[0].round)"
        let (salts, units) = (Set(shares.compactMap(\.salt)), shares.reduce(0) { $0 + $1.units })
        guard salts.count == 1, let salt = salts.first else {
            return "\(name) has \(salts.count) salts instead of one"
        }
        guard units > 0 else { return "\(name) shares no unit" }
        let right = lot.shares(of: units, among: shares.map(\.eligible), seed: seed, salt: salt)
        return zip(shares, right).first { $0.units != $1 }.map { share, units in
            "\(name) gives slice \(share.slice) \(units) units, but it got \(share.units)"
        }
    }
}
