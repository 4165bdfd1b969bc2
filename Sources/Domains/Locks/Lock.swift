import EdgeMachine
import EdgeTypes

/// A lock that is held.
struct Lock: NamedRow {
    var name: Text64
    var owner: Text64
    var token: Int64
    var ttlMs: Int64
    /// When it expires, by the primary's monotonic clock. Not durable: a new primary cannot know how
    /// much time has passed, and grants the whole ttl again.
    var deadlineMs: Int64 = 0
    /// The same time by the shard's clock when the ttl began.
    var promisedMs: UnixMs = 0

    /// When it expires, for replies. That is `promisedMs`, unless the clock has stepped since.
    func expiresMs(_ step: ShardStep) -> UnixMs {
        let endMs = step.timeMs + (deadlineMs - 1 - step.monotonicMs)
        return abs(endMs - promisedMs) > TimeVerdict.toleranceMs ? endMs : promisedMs
    }

    var encodedBytes: Int { 18 + Int(name.count) + Int(owner.count) }

    func write(to writer: inout FieldWriter) {
        writer.put(name)
        writer.put(owner)
        writer.put(token)
        writer.put(ttlMs)
    }
}

extension Lock {
    init(reading reader: inout FieldReader) {
        self.init(
            name: reader.text(), owner: reader.text(), token: reader.integer(),
            ttlMs: reader.integer(in: 1...Int64(LockCommand.longestTtlMs)))
    }
}

/// The types of the locks' records. A number is never reused.
enum LockRecord: UInt8 {
    /// A `Lock`: it was acquired, passed to a waiter, or renewed with another ttl.
    case held = 1
    /// A name: the lock was released, or it expired.
    case freed = 2
    /// A token: entries were lost, and later tokens are greater than this one.
    case skipped = 3
}
