import EdgeTypes

extension PoolTexts {
    /// For the creation of a pool that exists with other values. It names the first value that differs.
    static func exists(_ wanted: PoolDefinition, _ existing: PoolDefinition) -> String {
        let difference = zip(options(of: existing), options(of: wanted)).first { $0.0 != $0.1 }?.0
        let noun = existing.kind == .stock ? "SKU" : "rain"
        return "\(noun) '\(existing.name)' already exists with "
            + "\(difference ?? "other SLICES, REGIONS or SEED"); use another id"
    }

    /// The values that are safe to show and that the node does not choose, as CREATE spells them.
    private static func options(of pool: PoolDefinition) -> [String] {
        let own: [String] =
            if pool.kind == .stock {
                ["UNITS \(pool.units)", "PRICE \(pool.amountFen)", "HOLD \(pool.holdMs / 1_000)"]
            } else {
                [
                    "AMOUNT \(pool.amountFen)", "COUNT \(pool.units)", "KIND \(pool.kind)",
                    "MIN \(pool.minFen)", "MAX \(pool.maxFen)",
                    pool.funder.map { "FROM \($0.description.debugDescription)" } ?? "no FROM",
                ]
            }
        let shared: [String] = [
            "LIMIT \(pool.initial.limit)", "DURABILITY \(pool.durability)",
            "OPENS \(pool.initial.opensMs)", "CLOSES \(pool.initial.closesMs)",
        ]
        let optional = pool.shopOptions.map { key, text in
            text.isEmpty ? "no \(key.uppercased())" : "\(key.uppercased()) \(text)"
        }
        let draw = pool.draw.map { "DRAW \($0.roundMs / 1_000) ROUNDS \($0.rounds)" } ?? "no DRAW"
        return own + [draw] + shared + optional
    }
}
