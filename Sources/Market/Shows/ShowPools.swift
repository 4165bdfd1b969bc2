import DownpourClient

/// Opens a pool of a show. It joins its room first, so that it never runs while the show is paused.
enum ShowPools {
    /// The opening time of a pool that has not been started: the year 2200.
    static let neverMs: Int64 = 7_258_118_400_000

    /// - Parameter setTimes: gives the pool its opening time. It must be safe to repeat.
    static func open(
        _ pool: Pool, in room: String?, _ platform: Platform, setTimes: () async throws -> Void
    ) async throws {
        guard let room else { return try await setTimes() }
        try await platform.edge.call(.roomAttach(room, pool))
        try await setTimes()
        // Otherwise the room would read the new times only half a second later.
        try await platform.edge.call(.roomAttach(room, pool))
    }
}
