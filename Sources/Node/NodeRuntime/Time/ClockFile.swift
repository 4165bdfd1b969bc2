import EdgeCluster
import EdgeJournal
import EdgeMemory
import Foundation

/// The file `clock` of a data directory, which holds the node's `ClockMemory`.
///
/// It is one line of decimal numbers: the format, the memory's five fields, and a checksum. Older
/// releases ignore the file. Backups leave it out, since it describes this machine's clock.
enum ClockFile {
    static let name = "clock"
    private static let format: Int64 = 1

    struct Damaged: Error {}

    /// Nil if there is no file.
    static func read(in directory: String) throws(Damaged) -> ClockMemory? {
        let path = directory + "/" + name
        guard FileManager.default.fileExists(atPath: path) else { return nil }
        guard let file = FileHandle(forReadingAtPath: path),
            let data = try? file.read(upToCount: 256), let memory = decode(Array(data))
        else { throw Damaged() }
        return memory
    }

    /// Blocks until the file is durable.
    static func write(_ memory: ClockMemory, in directory: JournalDirectory) throws {
        try directory.replace(name, with: encode(memory))
    }

    static func encode(_ memory: ClockMemory) -> [UInt8] {
        let fields: [Int64] = [
            format, memory.lastMs, memory.earliestMs, memory.floorMs,
            memory.isFloorConfirmed ? 1 : 0, memory.steadyMs,
        ]
        let words = (fields + [checksum(fields)]).map { String($0) }
        return Array((words.joined(separator: " ") + "\n").utf8)
    }

    static func decode(_ bytes: [UInt8]) -> ClockMemory? {
        let words = String(decoding: bytes, as: UTF8.self).split { $0.isWhitespace }
        let fields = words.compactMap { Int64($0) }
        guard words.count == 7, fields.count == 7, fields[0] == format,
            fields[6] == checksum(Array(fields[..<6]))
        else { return nil }
        return ClockMemory(
            lastMs: fields[1], earliestMs: fields[2], floorMs: fields[3],
            isFloorConfirmed: fields[4] == 1, steadyMs: fields[5])
    }

    private static func checksum(_ fields: [Int64]) -> Int64 {
        Int64(fields.reduce(UInt64(1)) { Hash64.mix($0, UInt64(bitPattern: $1)) } >> 32)
    }
}
