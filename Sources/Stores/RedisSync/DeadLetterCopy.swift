/// Keeps `downpour:dead` on a Redis Cluster equal to the stream of dead letters.
///
/// An event becomes a dead letter in one script, so the real stream shares the slot of
/// `downpour:events`, and needs a hash tag for that. The copy gives readers the usual name and the
/// same entry ids. Any number of nodes may update it at once; the next update repairs a race.
struct DeadLetterCopy {
    private static let page = 500
    /// The most pages that one update appends or compares.
    private static let pages = 20_000

    private let connection: any RedisLink
    private let original: String
    private let copy = RedisKeys.dead

    /// Nil unless the connection leads to a cluster.
    init?(_ connection: any RedisLink) {
        guard connection.layout.isCluster else { return nil }
        self.connection = connection
        original = connection.layout.dead
    }

    /// Appends new letters, and removes those that were replayed.
    ///
    /// - Parameter comparingAll: compare every entry even if the streams have the same length.
    func update(comparingAll: Bool = false) throws(RedisError) {
        var isRepairable = try append()
        if isRepairable {
            let lengths = try connection.call([copy, original].map { RedisCommand("XLEN", $0) })
            guard comparingAll || lengths[0] != lengths[1] else { return }
            isRepairable = try removeExtra()
        }
        guard !isRepairable else { return }
        // A failover brought back an old letter, and a stream accepts entries only at its end.
        try connection.call("DEL", copy)
        _ = try append()
    }

    /// - Returns: false if the copy rejects a letter because its id is too low.
    private func append() throws(RedisError) -> Bool {
        let last = try connection.call("XREVRANGE", copy, "+", "-", "COUNT", "1")
        var start = Self.ids(last).first.map { "(" + $0 } ?? "-"
        for _ in 0..<Self.pages {
            let found = try range(original, start, "+")
            let ids = Self.ids(found)
            guard let end = ids.last else { break }
            let commands = zip(ids, found.array).map { id, entry in
                var command = RedisCommand("XADD", copy, id)
                for word in entry.array.last?.array ?? [] { command.append(word.text ?? "") }
                return command
            }
            for (id, reply) in zip(ids, try connection.send(commands)) {
                guard case .error(let text) = reply else { continue }
                guard text.contains("equal or smaller") else { throw RedisError(answer: text) }
                // Usually another node was first.
                guard try range(copy, id, id).array.isEmpty else { continue }
                guard try range(original, id, id).array.isEmpty else { return false }
            }
            start = "(" + end
        }
        return true
    }

    /// Reads the copy before the original, so that a letter that is just being added is not taken
    /// for an extra one.
    ///
    /// - Returns: false if the copy lacks a letter before its last entry.
    private func removeExtra() throws(RedisError) -> Bool {
        var start = "-"
        for _ in 0..<Self.pages {
            let copied = Self.ids(try range(copy, start, "+"))
            guard let end = copied.last else { break }
            let wanted = Set(Self.ids(try range(original, start, end, count: Self.page + 1)))
            guard wanted.isSubset(of: copied) else { return false }
            try connection.call(
                copied.filter { !wanted.contains($0) }.map { RedisCommand("XDEL", copy, $0) })
            start = "(" + end
        }
        return true
    }

    private func range(
        _ stream: String, _ start: String, _ end: String, count: Int = DeadLetterCopy.page
    ) throws(RedisError) -> RedisValue {
        try connection.call("XRANGE", stream, start, end, "COUNT", "\(count)")
    }

    private static func ids(_ entries: RedisValue) -> [String] {
        entries.array.map { $0.array.first?.text ?? "" }
    }
}
