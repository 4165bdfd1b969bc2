import EdgeTypes
import EdgeWire

extension PoolTexts {
    /// For the creation of a pool that exists with other values. It names the first value that differs.
    static func exists(_ wanted: PoolDefinition, _ existing: PoolDefinition) -> String {
        let (old, new) = (PoolDraft(existing), PoolDraft(wanted))
        let option = comparedOptions.first { old.value(of: $0) != new.value(of: $0) }
        let noun = existing.kind == .stock ? "SKU" : "rain"
        return "\(noun) '\(existing.name)' already exists with "
            + "\(option.map { spelled($0, of: old) } ?? "other SLICES, REGIONS or SEED"); use another id"
    }

    /// The options that are safe to show and that the node does not choose. Those that are not named
    /// here come last.
    private static let comparedOptions: [PoolOption] = {
        let first: [PoolOption] = [
            .amount, .count, .kind, .min, .max, .from, .units, .price, .hold, .draw, .rounds,
            .limit, .durability, .opens, .closes,
        ]
        let skipped = first + [.id, .slices, .regions, .seed, .maker]
        return first + PoolOption.allCases.filter { !skipped.contains($0) }
    }()

    /// An option as CREATE spells it.
    private static func spelled(_ option: PoolOption, of pool: PoolDraft) -> String {
        switch (option, pool.value(of: option)) {
        case (.draw, _), (.rounds, _):
            pool.draw.map { "DRAW \($0.roundMs / 1_000) ROUNDS \($0.rounds)" } ?? "no DRAW"
        case (.from, .text(let wallet)?): "FROM \(wallet.debugDescription)"
        case (_, .text(let text)?): "\(option.keyword) \(text)"
        case (_, .integer(let number)?): "\(option.keyword) \(number)"
        case (.max, _), (.opens, _), (.closes, _): "\(option.keyword) 0"
        default: "no \(option.keyword)"
        }
    }
}
