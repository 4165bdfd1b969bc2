import EdgeLedger
import EdgeTypes

/// Keys of caches that Downpour deletes itself, in the same Redis: `stock=cache:stock:{id}`.
public struct CacheKey: Hashable, Sendable {
    /// `rain`, `stock` or `order`.
    public var kind: String
    /// Holds `{id}` once.
    public var pattern: String

    /// Reads `KIND=PATTERN,…`.
    ///
    /// - Throws: `RedisError.badURL`, which says what is wrong.
    public static func parse(_ text: String) throws(RedisError) -> [CacheKey] {
        var keys: [CacheKey] = []
        for part in text.split(separator: ",") {
            let pair = part.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard pair.count == 2, ["rain", "stock", "order"].contains(pair[0]),
                pair[1].ranges(of: "{id}").count == 1, !pair[1].hasPrefix("downpour:")
            else {
                throw .badURL(
                    "cache keys are KIND=PATTERN,… with KIND rain, stock or order, and {id} once in "
                        + "the PATTERN, which does not start with downpour:")
            }
            keys.append(CacheKey(kind: String(pair[0]), pattern: String(pair[1])))
        }
        guard keys.count <= 16 else { throw .badURL("at most 16 cache keys") }
        return keys
    }
}

/// Tells caches what has changed: the stream `downpour:invalidations`.
///
/// An entry is `key` (`rain:ID`, `stock:SKU`, `order:ID`; `shard:N` where changes of a shard were
/// lost: anything of it), `version` (`shard:epoch-sequence`, several where shards differ), `phase` and
/// `time` (Unix ms). Phase 1 comes with the change, phase 2 a second later, for whoever had read the
/// old value and put it back meanwhile; it is kept in Redis, so that it comes whichever node dies.
/// Both may come more than once. The stream keeps the last 100,000 or so: who has read less far
/// empties its cache.
///
/// What a key was invalidated with last lies for a minute in `downpour:invalidated:KEY`, by shard, so
/// that nobody fills a cache with what was read before.
package struct Invalidations {
    package struct Item {
        package var key: String
        package var versions: [(shard: ShardID, mark: Watermark)]

        package init(key: String, versions: [(shard: ShardID, mark: Watermark)]) {
            self.key = key
            self.versions = versions
        }

        /// Invalidates everything on a shard.
        init(shard: ShardID, mark: Watermark) {
            self.init(key: "shard:\(shard)", versions: [(shard: shard, mark: mark)])
        }

        var isOrder: Bool { key.hasPrefix("order:") }
    }

    private let connection: any RedisLink
    private let delayMs: Int
    private let cacheKeys: [CacheKey]
    private let kept: Int
    private static let rememberedMs = 60_000
    static let itemsAtOnce = 500

    package init(
        _ connection: any RedisLink, delayMs: Int, cacheKeys: [CacheKey] = [],
        memory: RedisMemory? = nil
    ) {
        kept = min(100_000, memory?.keptInvalidations ?? .max)
        self.connection = connection
        self.delayMs = delayMs
        self.cacheKeys = cacheKeys
    }

    /// Phase 1, now; phase 2 will be due.
    package func send(_ items: [Item]) throws(RedisError) {
        try send(items, rememberedMs: Self.rememberedMs)
    }

    /// Sends only the items that have cache keys, so that those are deleted twice. Their versions
    /// expire soon after phase 2, so the caller must have invalidated their shards.
    func sendCached(_ items: [Item]) throws(RedisError) {
        try send(items.filter { !cached([$0.key]).isEmpty }, rememberedMs: 1_000)
    }

    private func send(_ items: [Item], rememberedMs: Int) throws(RedisError) {
        for start in stride(from: 0, to: items.count, by: Self.itemsAtOnce) {
            let part = items[start..<min(start + Self.itemsAtOnce, items.count)]
            var arguments = RedisCommand(
                "\(kept)", "\(part.count)", "\(rememberedMs + 2 * delayMs)", "\(delayMs)")
            for item in part {
                arguments.append(item.key)
                arguments.append(item.versions.count)
                for (shard, mark) in item.versions {
                    arguments.append(shard)
                    arguments.append(mark.epoch)
                    arguments.append(mark.sequence)
                }
            }
            let subjects = part.map(\.key)
            _ = try connection.run(.invalidate, keys: keys(subjects), arguments)
            // After the script: a reader that fills its cache and then checks the version either
            // sees the new version, or has its value deleted here.
            if connection.layout.isCluster { try deleteCached(subjects) }
        }
    }

    /// Phase 2 of what is due.
    ///
    /// - Returns: how many keys were due, at most 500.
    package func sendDue() throws(RedisError) -> Int {
        // A script must declare its keys, so the subjects are listed first.
        let subjects = try connection.run(
            .listDue, keys: [connection.layout.delayed], RedisCommand("\(Self.itemsAtOnce)")
        ).array.compactMap(\.text)
        guard !subjects.isEmpty else { return 0 }
        // Before the script: the subjects stay due if this node dies in between.
        if connection.layout.isCluster { try deleteCached(subjects) }
        var arguments = RedisCommand("\(kept)", "\(subjects.count)")
        for subject in subjects { arguments.append(subject) }
        let reply = try connection.run(.invalidateAgain, keys: keys(subjects), arguments)
        return Int(reply.integer ?? 0)
    }

    /// Deletes the users' cache keys of these subjects, one command each as their slots differ.
    func deleteCached(_ subjects: [String]) throws(RedisError) {
        try connection.call(cached(subjects).map { RedisCommand("DEL", $0) })
    }

    private func cached(_ subjects: [String]) -> [String] {
        cacheKeys.flatMap { cache in
            subjects.filter { $0.hasPrefix(cache.kind + ":") }.map { subject in
                cache.pattern.replacing("{id}", with: subject.dropFirst(cache.kind.count + 1))
            }
        }
    }

    /// The keys of both phases: three fixed ones, one for each subject, then those to delete.
    private func keys(_ subjects: [String]) -> [String] {
        let layout = connection.layout
        let own =
            [RedisKeys.invalidations, layout.delayed, layout.floors]
            + subjects.map(layout.invalidated)
        return layout.isCluster ? own : own + cached(subjects)
    }

    private static let clock = """
        local clock = redis.call('TIME')
        local now = tonumber(clock[1]) * 1000 + math.floor(tonumber(clock[2]) / 1000)
        local function text(number) return string.format('%.0f', number) end
        """

    private static let prelude = """
        \(clock)
        local stream, delayed, floors = KEYS[1], KEYS[2], KEYS[3]
        local position = 0
        local function take()
          position = position + 1
          return ARGV[position]
        end
        local kept = take()
        local count = tonumber(take())
        local function tell(key, versions, phase)
          redis.call('XADD', stream, 'MAXLEN', '~', kept, '*', 'key', key,
            'version', table.concat(versions, ' '), 'phase', phase, 'time', text(now))
        end
        local function deleteCached()
          for index = 4 + count, #KEYS do redis.call('DEL', KEYS[index]) end
        end
        """

    static let firstPhase = """
        \(prelude)
        local remembered = take()
        local delay = tonumber(take())
        local function raise(name, shard, epoch, sequence)
          local known = redis.call('HGET', name, shard) or '0-0'
          local knownEpoch, knownSequence = string.match(known, '^(%d+)-(%d+)$')
          if tonumber(epoch) > tonumber(knownEpoch) or (tonumber(epoch) == tonumber(knownEpoch)
              and tonumber(sequence) > tonumber(knownSequence)) then
            redis.call('HSET', name, shard, epoch .. '-' .. sequence)
          end
        end
        for item = 1, count do
          local key, mark, versions = take(), KEYS[3 + item], {}
          for _ = 1, tonumber(take()) do
            local shard, epoch, sequence = take(), take(), take()
            versions[#versions + 1] = shard .. ':' .. epoch .. '-' .. sequence
            raise(mark, shard, epoch, sequence)
            if string.sub(key, 1, 6) == 'shard:' then raise(floors, shard, epoch, sequence) end
          end
          redis.call('PEXPIRE', mark, remembered)
          tell(key, versions, '1')
          redis.call('ZADD', delayed, 'GT', text(now + delay), key)
        end
        deleteCached()
        return count
        """

    static let listDue = """
        \(clock)
        return redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', text(now), 'LIMIT', 0, ARGV[1])
        """

    /// Skips a subject that another node has handled, or that has changed again, since `listDue`.
    /// It frees more than it adds, so ZREM is the first write: see `RedisCycle.freeMemory`.
    static let secondPhase = """
        \(prelude)
        local sent = 0
        for item = 1, count do
          local key, versions = take(), {}
          local due = redis.call('ZSCORE', delayed, key)
          if due and tonumber(due) <= now then
            local known = redis.call('HGETALL', KEYS[3 + item])
            for index = 1, #known, 2 do
              versions[#versions + 1] = known[index] .. ':' .. known[index + 1]
            end
            redis.call('ZREM', delayed, key)
            tell(key, versions, '2')
            sent = sent + 1
          end
        end
        deleteCached()
        return sent
        """
}
