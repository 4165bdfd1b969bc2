/// Decides which streams the server has room for. Live shows come before rehearsals.
struct StreamSlots: Sendable {
    private struct Slot {
        let stream: String
        let host: Int64
        let isRehearsal: Bool
    }

    /// A show, and a rehearsal of the next one.
    private static let maxPerHost = 2

    private let limit: Int64
    private var taken: [Slot] = []
    /// The names of the rehearsals' streams that are above a limit, and have to stop.
    private(set) var displaced: Set<String> = []

    /// Gives the running streams their slots. Among rehearsals, the earliest show comes first.
    init(limit: Int64, in db: any Connection) throws {
        self.limit = limit
        let running = try db.rows(
            """
            SELECT t.name, s.host_id, s.state FROM \(ShowStream.open) WHERE t.state = 'live'
            ORDER BY s.state <> 'live', s.starts_ms, s.id
            """)
        for row in running {
            let slot = Slot(
                stream: row.text("name"), host: row.integer("host_id"),
                isRehearsal: row.text("state") != Show.State.live.rawValue)
            if !slot.isRehearsal || fits(slot.host, beside: taken) {
                taken.append(slot)
            } else {
                displaced.insert(slot.stream)
            }
        }
    }

    /// A live show whose stream has dropped is always let back in.
    func admits(_ stream: ShowStream, of show: Show) -> Bool {
        if taken.contains(where: { $0.stream == stream.name }) { return true }
        guard show.state == .live else { return fits(show.host, beside: taken) }
        return stream.state == .stalled || fits(show.host, beside: taken.filter { !$0.isRehearsal })
    }

    private func fits(_ host: Int64, beside others: [Slot]) -> Bool {
        others.count < limit && others.count { $0.host == host } < Self.maxPerHost
    }
}
