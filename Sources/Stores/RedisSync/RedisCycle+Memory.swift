/// Recovery from a Redis that has reached `maxmemory`.
///
/// Such a Redis rejects every command that may add data, and every script whose first write may. A
/// script whose first write only removes data runs to its end, so the scripts that free memory begin
/// that way.
extension RedisCycle {
    /// Invalidations older than this are dropped when nothing else can be freed.
    private static let spareInvalidationsMs: Int64 = 60_000

    /// Trims acknowledged events. A round does that last, so one that fails for lack of memory never
    /// gets there.
    ///
    /// - Returns: whether anything was freed.
    mutating func freeMemory(nowMs: Int64) throws -> Bool {
        // The changes may never fit at once, and each attempt would renew their invalidations'
        // keys. They are read from the store instead, a few events at a time.
        stale.formUnion(changes.runs.keys)
        unpublished.formUnion(changes.runs.keys)
        changes = GatheredChanges()
        isShortOfMemory = true
        guard let connection else { return false }
        try invalidateAgain(connection)
        let trimmed = settings.hasEventStream ? try sweep(connection) : 0
        let length = try connection.call("XLEN", RedisKeys.events).integer ?? 0
        publish { $0.streamLength = length }
        guard trimmed == 0, length == 0 else { return trimmed > 0 }
        let oldestMs = max(0, nowMs - Self.spareInvalidationsMs)
        let dropped = try connection.call("XTRIM", RedisKeys.invalidations, "MINID", "\(oldestMs)")
        return dropped.integer ?? 0 > 0
    }
}
