import CZlib
import Foundation

/// Why a provider's bill cannot be read. The text names the cause and the remedy.
public struct BillError: Error, CustomStringConvertible {
    public let description: String

    init(_ description: String) { self.description = description }
}

/// A bill as it was downloaded: a text, a gzip file, or a zip archive. It is read piece by piece.
struct BillFile {
    /// One text of the file.
    struct Member {
        fileprivate var range: Range<Int>
        /// What zlib needs to inflate it; nil if it is not compressed.
        fileprivate var windowBits: Int32?
        fileprivate var checksum: Int?
    }

    private static let pieceBytes = 1 << 16
    private static let damaged = BillError("the archive is damaged or cut off; download it again")
    private static let workbook = BillError(
        "it is a spreadsheet's workbook; use the bill as it was downloaded, or save it as CSV")

    /// Nil if `content` has the bill.
    private var handle: FileHandle?
    private var content: [UInt8] = []
    private let size: Int

    init(path: String) throws {
        guard let handle = FileHandle(forReadingAtPath: path), let size = try? handle.seekToEnd()
        else { throw BillError("it is not a file that can be read") }
        (self.handle, self.size) = (handle, Int(clamping: size))
    }

    init(content: [UInt8]) { (self.content, size) = (content, content.count) }

    private func bytes(at start: Int, _ count: Int) throws -> [UInt8] {
        guard start + count <= size else { throw Self.damaged }
        guard let handle else { return Array(content[start..<(start + count)]) }
        var bytes = [UInt8](repeating: 0, count: count)
        guard pread(handle.fileDescriptor, &bytes, count, off_t(start)) == count else {
            throw BillError("it cannot be read: \(String(cString: strerror(errno)))")
        }
        return bytes
    }

    func members() throws -> [Member] {
        let magic = try bytes(at: 0, min(4, size))
        if magic == [0x50, 0x4b, 3, 4] { return try zipMembers() }
        if magic == [0xd0, 0xcf, 0x11, 0xe0] { throw Self.workbook }
        return [Member(range: 0..<size, windowBits: magic.starts(with: [0x1f, 0x8b]) ? 31 : nil)]
    }

    /// Reads the central directory, since a streamed archive has its sizes nowhere else.
    private func zipMembers() throws -> [Member] {
        let tailBytes = min(size, 65_557)
        let tail = try bytes(at: size - tailBytes, tailBytes)
        guard let end = tail.indices.dropLast(21).last(where: { tail.number($0, 4) == 0x0605_4b50 })
        else { throw Self.damaged }
        var position = tail.number(end + 16, 4)
        return try (0..<tail.number(end + 10, 2)).compactMap { _ in
            let entry = try bytes(at: position, 46)
            guard entry.number(0, 4) == 0x0201_4b50 else { throw Self.damaged }
            let name = try bytes(at: position + 46, entry.number(28, 2))
            position += 46 + name.count + entry.number(30, 2) + entry.number(32, 2)
            if name.starts(with: "xl/".utf8) { throw Self.workbook }
            if name.starts(with: "__MACOSX/".utf8) { return nil }
            let (method, length) = (entry.number(10, 2), entry.number(20, 4))
            guard entry[8] & 1 == 0, method == 0 || method == 8, length < 0xffff_ffff else {
                throw BillError("the archive has a password or an unusual format; unpack it first")
            }
            let header = try bytes(at: entry.number(42, 4), 30)
            let start = entry.number(42, 4) + 30 + header.number(26, 2) + header.number(28, 2)
            return Member(
                range: start..<(start + length), windowBits: method == 8 ? -15 : nil,
                checksum: entry.number(16, 4))
        }
    }

    func read(_ member: Member, _ take: (ArraySlice<UInt8>) throws -> Void) throws {
        let inflater = try member.windowBits.map(Inflater.init)
        var checksum: uLong = 0
        func pass(_ piece: ArraySlice<UInt8>) throws {
            guard !piece.isEmpty else { return }
            checksum = piece.withUnsafeBufferPointer {
                crc32(checksum, $0.baseAddress, uInt($0.count))
            }
            try take(piece)
        }
        let range = member.range
        for start in stride(from: range.lowerBound, to: range.upperBound, by: Self.pieceBytes) {
            let piece = try bytes(at: start, min(Self.pieceBytes, range.upperBound - start))
            if let inflater { try inflater.add(piece, pass) } else { try pass(piece[...]) }
        }
        guard inflater?.hasEnded ?? true, member.checksum.map({ $0 == checksum }) ?? true else {
            throw Self.damaged
        }
    }

    private final class Inflater {
        // SAFETY: zlib needs a stream whose address does not change. It is freed in `deinit`.
        private let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
        private(set) var hasEnded = false

        init(windowBits: Int32) throws {
            stream.initialize(to: z_stream())
            let size = Int32(MemoryLayout<z_stream>.size)
            guard inflateInit2_(stream, windowBits, ZLIB_VERSION, size) == Z_OK else {
                throw BillError("there is no memory to unpack it")
            }
        }

        deinit {
            inflateEnd(stream)
            stream.deallocate()
        }

        func add(_ piece: [UInt8], _ take: (ArraySlice<UInt8>) throws -> Void) throws {
            var (piece, output) = (piece, [UInt8](repeating: 0, count: pieceBytes))
            try piece.withUnsafeMutableBufferPointer { input in
                stream.pointee.next_in = input.baseAddress
                stream.pointee.avail_in = uInt(input.count)
                repeat {
                    // A gzip file may consist of several streams.
                    if hasEnded { inflateReset(stream) }
                    let status = output.withUnsafeMutableBufferPointer {
                        stream.pointee.next_out = $0.baseAddress
                        stream.pointee.avail_out = uInt($0.count)
                        return inflate(stream, Z_NO_FLUSH)
                    }
                    guard [Z_OK, Z_STREAM_END, Z_BUF_ERROR].contains(status) else { throw damaged }
                    hasEnded = status == Z_STREAM_END
                    try take(output.dropLast(Int(stream.pointee.avail_out)))
                } while stream.pointee.avail_in > 0 || (stream.pointee.avail_out == 0 && !hasEnded)
            }
        }
    }
}

extension [UInt8] {
    /// A little-endian number.
    fileprivate func number(_ start: Int, _ size: Int) -> Int {
        self[start..<(start + size)].reversed().reduce(0) { ($0 << 8) | Int($1) }
    }
}
