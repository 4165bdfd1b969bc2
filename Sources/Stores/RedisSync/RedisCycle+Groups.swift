import EdgeTypes

/// Groups that read events are kept in the store: a Redis that loses its data loses them as well, and
/// with the first that comes back everything would be trimmed that the others have not read.
extension RedisCycle {
    /// Of more, Redis alone knows.
    private static let mostGroups = 1_000
    /// Only where they are all there: one that arrives late may come to a Redis that has lost them
    /// since. The HDEL lets the script run in a full Redis: see `freeMemory`.
    static let noteGroups = """
        local stream, groups = KEYS[1], KEYS[2]
        if redis.call('EXISTS', stream) == 0 then return 0 end
        local present = {}
        for _, group in ipairs(redis.call('XINFO', 'GROUPS', stream)) do
          for index = 1, #group, 2 do
            if group[index] == 'name' then present[group[index + 1]] = true end
          end
        end
        for _, name in ipairs(ARGV) do
          if not present[name] then return 0 end
        end
        for _, name in ipairs(ARGV) do
          redis.call('HDEL', groups, name)
          redis.call('HSET', groups, name, '1')
        end
        return 1
        """

    /// Makes groups again that Redis has lost, from the first event on; forgets those that their
    /// operator has destroyed. Nothing is trimmed before: see `EventTrimmer`.
    mutating func keepGroups(_ connection: any RedisLink, isStreamChecked: Bool = false) throws {
        let answers = try connection.send([
            RedisCommand("XINFO", "GROUPS", RedisKeys.events),
            RedisCommand("HGETALL", connection.layout.groups),
        ])
        var hasStream = true
        if case .error(let text) = answers[0] {
            guard text.hasPrefix("ERR no such key") else { throw RedisError(answer: text) }
            hasStream = false
        }
        if case .error(let text) = answers[1] { throw RedisError(answer: text) }
        let known = Set(answers[1].pairs.keys)
        // Read after what Redis knows: who is destroyed leaves the store first.
        let source = try opened()
        let kept = Set(try source.eventGroups())
        var present = Set(answers[0].array.compactMap { $0.pairs["name"]?.text })
        // A group that went with a deleted stream was not destroyed.
        if !isStreamChecked, !known.isSubset(of: present) {
            try EventPublisher(connection, settings).noticeDeletion()
            return try keepGroups(connection, isStreamChecked: true)
        }
        let new = present.subtracting(kept).sorted()
        for name in kept.subtracting(present).sorted() {
            if hasStream, known.contains(name) {
                try source.forget(eventGroup: name)
                try connection.call("HDEL", connection.layout.groups, name)
            } else {
                try make(name, connection)
                present.insert(name)
            }
        }
        if !present.isSubset(of: known) {
            var names = RedisCommand()
            for name in present.sorted() { names.append(name) }
            _ = try connection.run(
                .noteGroups, keys: [RedisKeys.events, connection.layout.groups], names)
        }
        // Last: whoever is destroyed from now on is known to have been there.
        for name in new.prefix(max(0, Self.mostGroups - kept.count)) {
            try source.keep(eventGroup: name)
        }
    }

    private func make(_ group: String, _ connection: any RedisLink) throws {
        let answer = try connection.send([
            RedisCommand("XGROUP", "CREATE", RedisKeys.events, group, "0", "MKSTREAM")
        ])[0]
        // Its consumers may have been first.
        if case .error(let text) = answer, !text.hasPrefix("BUSYGROUP") {
            throw RedisError(answer: text)
        }
    }
}
