import CZip
import CZlib
import Foundation
import TextFiles

/// Why a provider's bill cannot be read. The text names the cause and the remedy.
public struct BillError: Error, CustomStringConvertible {
    public let description: String

    init(_ description: String) { self.description = description }
}

/// A bill as it was downloaded: a text, a gzip file, or a zip archive. It is read piece by piece.
final class BillFile {
    /// Fills a buffer of the given size, and returns the number of bytes: 0 at the end, and less
    /// than that if the file is damaged.
    private typealias Source = (UnsafeMutableRawPointer, Int) -> Int

    private static let damaged = BillError("the archive is damaged or cut off; download it again")
    private static let workbook = BillError(
        "it is a spreadsheet's workbook; use the bill as it was downloaded, or save it as CSV")

    private let file: FileHandle
    private let isZip: Bool

    /// What the providers declare: Alipay's bill is a zip archive in GBK, and WeChat Pay's is UTF-8.
    var declaredCharset: Charset { isZip ? .gbk : .utf8 }

    init(_ file: FileHandle?) throws {
        var magic = [UInt8](repeating: 0, count: 4)
        guard let file, pread(file.fileDescriptor, &magic, 4, 0) >= 0 else {
            throw BillError("it is not a file that can be read")
        }
        if magic == [0xd0, 0xcf, 0x11, 0xe0] { throw Self.workbook }
        (self.file, isZip) = (file, magic == [0x50, 0x4b, 3, 4])
    }

    /// The libraries read files, so the bytes go to one that has no name.
    convenience init(content: [UInt8]) throws {
        let file = FileHandle(fileDescriptor: memory_file("bill"), closeOnDealloc: true)
        try file.write(contentsOf: content)
        try file.seek(toOffset: 0)
        try self.init(file)
    }

    /// Calls `take` with the pieces of each text in the file, and with nil at the end of each.
    func read(_ take: (ArraySlice<UInt8>?) throws -> Void) throws {
        let descriptor = fcntl(file.fileDescriptor, F_DUPFD_CLOEXEC, 0)
        if isZip { return try readArchive(descriptor, take) }
        // zlib passes a file through that is not compressed.
        guard let stream = gzdopen(descriptor, "rb") else { throw Self.damaged }
        defer { gzclose(stream) }
        try Self.pass(to: take) { buffer, size in
            var (count, code) = (gzread(stream, buffer, UInt32(size)), Z_OK)
            if count == 0 { gzerror(stream, &code) }
            if code != Z_OK { count = -1 }
            return Int(count)
        }
    }

    private func readArchive(_ descriptor: Int32, _ take: (ArraySlice<UInt8>?) throws -> Void)
        throws
    {
        guard let archive = zip_fdopen(descriptor, 0, nil) else {
            close(descriptor)
            throw Self.damaged
        }
        defer { zip_discard(archive) }
        let names = (0..<UInt64(zip_get_num_entries(archive, 0))).map {
            zip_get_name(archive, $0, 0).map { String(cString: $0) } ?? ""
        }
        if names.contains(where: { $0.hasPrefix("xl/") }) { throw Self.workbook }
        for (index, name) in names.enumerated() where !DesktopFiles.includes(name) {
            guard let member = zip_fopen_index(archive, UInt64(index), 0) else {
                throw BillError("the archive has a password or an unusual format; unpack it first")
            }
            defer { zip_fclose(member) }
            try Self.pass(to: take) { Int(zip_fread(member, $0, UInt64($1))) }
        }
    }

    private static func pass(to take: (ArraySlice<UInt8>?) throws -> Void, from source: Source)
        throws
    {
        let size = 1 << 16
        var buffer = [UInt8](repeating: 0, count: size)
        while case let count = source(&buffer, size), count != 0 {
            guard count > 0 else { throw damaged }
            try take(buffer[..<count])
        }
        try take(nil)
    }
}
