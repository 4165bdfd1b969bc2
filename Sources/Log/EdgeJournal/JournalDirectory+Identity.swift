import EdgeMemory
public import EdgeTypes
import Glibc
import Synchronization

/// Two small files of a data directory: `lives`, the processes that have run on it, and `dropped`,
/// the shards whose earlier entries no longer count.
///
///     8 magic   4 count   4 crc32c of what follows   8 for each number
extension JournalDirectory {
    private static let livesMagic: UInt64 = 0x3156_494c_5044_4444
    private static let droppedMagic: UInt64 = 0x3150_5244_5044_4444

    /// The processes that have run on this directory.
    ///
    /// - Parameter lastBoot: the last process according to `SoleRecords`. If it is not listed, a
    ///   release without the list has run since, and everything up to it is trusted.
    public func lives(lastBoot: UInt64) throws(JournalError) -> DirectoryLives {
        let numbers = try Self.readNumbers(
            folder, "lives", magic: Self.livesMagic, limit: DirectoryLives.limit + 1)
        var lives = DirectoryLives(
            trustedUpTo: numbers.first ?? 0, boots: Array(numbers.dropFirst()))
        if !lives.contains(lastBoot) { lives.trustedUpTo = lastBoot }
        return lives
    }

    /// Adds a process to the list, durably. Call it before the process's number is used anywhere.
    public func addLife(_ boot: UInt64, to lives: DirectoryLives) throws(JournalError) {
        let boots = (lives.boots + [boot]).suffix(DirectoryLives.limit)
        try writeNumbers([lives.trustedUpTo] + boots, "lives", magic: Self.livesMagic)
    }

    /// By shard: its entries in the lanes of boots up to this number are ignored by every reader.
    static func readDropped(_ folder: Directory) throws(JournalError) -> [ShardID: UInt32] {
        let numbers = try readNumbers(folder, "dropped", magic: droppedMagic, limit: Limits.shards)
        var dropped: [ShardID: UInt32] = [:]
        for number in numbers where number >> 32 < UInt64(Limits.shards) {
            dropped[ShardID(number >> 32)] = UInt32(truncatingIfNeeded: number)
        }
        return dropped
    }

    /// Gives up the logs of some shards, so that they begin again at sequence 1. Their snapshots are
    /// renamed to `….dropped`; their entries stay in the segments. Call it before `beginBoot`, and
    /// recover again afterwards.
    public func drop(_ shards: [ShardID]) throws(JournalError) {
        let boot = try SegmentCatalog(journal).newestBoot
        var next = dropped.withLock { $0 }
        for shard in shards { next[shard] = boot }
        let numbers = next.map { (UInt64($0.key) << 32) | UInt64($0.value) }.sorted()
        try writeNumbers(numbers, "dropped", magic: Self.droppedMagic)
        dropped.withLock { $0 = next }
        let snapshots = folder.folder("snapshots")
        let prefixes = Set(shards.map(String.init))
        for name in try snapshots.list()
        where name.hasSuffix(".snap.zst") && prefixes.contains(String(name.prefix { $0 != "-" })) {
            try snapshots.rename(name, to: name + ".dropped")
        }
        try snapshots.synchronize()
    }

    /// Renames a damaged snapshot to `….damaged`, so that recovery does without it.
    ///
    /// - Returns: false if the path is not that of a snapshot; nothing was changed then.
    public func setAside(snapshot path: String) throws(JournalError) -> Bool {
        let snapshots = folder.folder("snapshots")
        guard let name = try snapshots.list().first(where: { snapshots.path(of: $0) == path })
        else { return false }
        try snapshots.rename(name, to: name + ".damaged")
        try snapshots.synchronize()
        return true
    }

    /// The most folders that `setAside` keeps in one data directory.
    public static let mostSetAside = 4

    /// Moves the journal and the directory's identity into a new folder `set-aside-N`, so that the
    /// node starts as one that has lost its disk. Call it before `beginBoot`.
    ///
    /// - Returns: the folder's path; nil if there are `mostSetAside` already, and nothing was moved.
    public func setAside(withSnapshots: Bool) throws(JournalError) -> String? {
        let names = (1...Self.mostSetAside).map { "set-aside-\($0)" }
        guard let name = names.first(where: { !folder.exists($0) }) else { return nil }
        try folder.folder(name).make()
        // The identity goes first: after a crash in between, the rest must not pass for complete.
        let parts = ["sole", "lives", "journal", "dropped"] + (withSnapshots ? ["snapshots"] : [])
        for part in parts where folder.exists(part) {
            try folder.rename(part, to: name + "/" + part)
            try folder.folder(name).synchronize()
            try folder.synchronize()
        }
        dropped.withLock { $0 = [:] }
        try journal.make()
        try folder.folder("snapshots").make()
        try folder.synchronize()
        return folder.path(of: name)
    }

    /// Replaces a small file of the directory; a crash leaves either the old or the new content.
    public func replace(_ name: String, with bytes: [UInt8]) throws(JournalError) {
        var sink = ByteSink(capacity: max(1, bytes.count))
        bytes.withUnsafeBytes { sink.append($0) }
        try folder.replace(name, with: sink.bytes)
    }

    private static func readNumbers(
        _ folder: Directory, _ name: String, magic: UInt64, limit: Int
    ) throws(JournalError) -> [UInt64] {
        guard folder.exists(name) else { return [] }
        let buffer = RawBuffer(capacity: 16 + 8 * (limit + 1))
        defer { withExtendedLifetime(buffer) {} }
        buffer.count = try folder.open(name, O_RDONLY).read(into: buffer.region, at: 0)
        let bytes = buffer.bytes
        guard bytes.count >= 16, bytes.get(0, UInt64.self) == magic,
            bytes.count == 16 + 8 * Int(bytes.get(8, UInt32.self)),
            Checksum.crc32c(UnsafeRawBufferPointer(rebasing: bytes[16...]))
                == bytes.get(12, UInt32.self)
        else { throw .damaged(JournalDamage(folder.path(of: name), 0, .badHeader)) }
        return stride(from: 16, to: bytes.count, by: 8).map { bytes.get($0, UInt64.self) }
    }

    private func writeNumbers(
        _ numbers: [UInt64], _ name: String, magic: UInt64
    ) throws(JournalError) {
        var body = ByteSink(capacity: 8 * numbers.count + 8)
        for number in numbers { body.append(integer: number) }
        var file = ByteSink(capacity: 16 + body.count)
        file.append(integer: magic)
        file.append(integer: UInt32(numbers.count))
        file.append(integer: Checksum.crc32c(body.bytes))
        file.append(body.bytes)
        try folder.replace(name, with: file.bytes)
    }
}
