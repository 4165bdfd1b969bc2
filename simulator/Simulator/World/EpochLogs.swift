import EdgeTypes
import EdgeWire

/// The log of one shard as each of its primaries had it, with the entries that were lost later.
struct EpochLogs {
    struct Frame {
        var header: EntryHeader
        var entry: Entry
        var bytes: [UInt8]

        /// Its sequence and its time tell an entry from those of other histories.
        func isAt(_ sequence: UInt64, _ timeMs: UnixMs) -> Bool {
            header.sequence == sequence && header.timeMs == timeMs
        }
    }

    struct Log {
        var epoch: UInt32
        var frames: [Frame]
        /// The last entry on its primary's disk.
        var flushed: UInt64
    }

    /// In ascending order of epoch.
    private(set) var logs: [Log] = []

    func has(_ epoch: UInt32) -> Bool { logs.contains { $0.epoch == epoch } }

    /// A primary begins to serve with these entries.
    mutating func begin(_ epoch: UInt32, with frames: [Frame], flushed: UInt64) {
        logs.append(Log(epoch: epoch, frames: frames, flushed: flushed))
        logs.sort { $0.epoch < $1.epoch }
    }

    /// - Returns: false if the entry is known, or its epoch was never served.
    mutating func append(_ frame: JournalFrame) -> Bool {
        guard let index = logs.lastIndex(where: { $0.epoch == frame.epoch }),
            frame.sequence > logs[index].frames.last?.header.sequence ?? 0,
            let entry = try? frame.entry()
        else { return false }
        logs[index].frames.append(
            Frame(header: frame.header, entry: entry, bytes: Array(frame.bytes)))
        return true
    }

    /// An entry has reached the disk of the primary that made it.
    mutating func flushed(_ header: EntryHeader) {
        guard let index = logs.lastIndex(where: { $0.epoch == header.epoch }) else { return }
        logs[index].flushed = max(logs[index].flushed, header.sequence)
    }

    /// The history that ends with an entry; nil if no primary made that entry.
    func history(upTo sequence: UInt64, _ timeMs: UnixMs) -> ArraySlice<Frame>? {
        if sequence == 0 { return [] }
        for log in logs.reversed() {
            guard let end = log.frames.lastIndex(where: { $0.isAt(sequence, timeMs) }) else {
                continue
            }
            return log.frames[...end]
        }
        return nil
    }
}
