import EdgeTypes

/// The fields of INFO, other than a pool's options, that nodes read as well as write.
enum PoolStatus: String {
    case state, granted, sold, pending, quarantined, lost, entrants, paused, pauses
    case round, proof, doubtful
    case quarantinedFen = "quarantined_fen"
    case drawsAt = "draws_at"
    case openedAt = "opened_at"
    case pausedIn = "paused_in"
    case successor = "replaced_by"
    case plannedCloses = "planned_closes"

    func field(_ value: Value) -> Value.Field { .init(rawValue, value) }
}

/// Reads an INFO by `PoolOption` and `PoolStatus`. A field that it lacks is empty, or 0.
struct InfoReader {
    private let values: [String: Value]

    init(_ fields: [Value.Field]) {
        values = Dictionary(fields.map { ($0.key, $0.value) }) { first, _ in first }
    }

    func has(_ key: some RawRepresentable<String>) -> Bool {
        values[key.rawValue] ?? .null != .null
    }

    func text(_ key: some RawRepresentable<String>) -> String {
        if case .text(let text)? = values[key.rawValue] { text } else { "" }
    }

    func number(_ key: some RawRepresentable<String>) -> Int64 {
        if case .integer(let number)? = values[key.rawValue] { number } else { 0 }
    }
}
