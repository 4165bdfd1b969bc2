import COpenSSL
import Foundation

extension ExportManifest.Entry {
    /// This entry with the count, the sum, the size and the hash that a file really has.
    ///
    /// - Throws: `GzipFile.Failure` if the file cannot be read, or is not complete gzip.
    func measuring(_ path: String) throws -> Self {
        var found = self
        (found.bytes, found.sha256) = try Self.digest(path)
        (found.rows, found.fen) = (0, 0)
        let amount = ExportCSV.amountColumns[table].map { Array($0.utf8) }
        var (reader, place) = (ExportCSV.Reader(), Int?.none)
        try GzipFile(path: path).read(mustBeComplete: true) { bytes in
            reader.take(bytes) { line, column, cell in
                guard line > 0 else { return place = cell == amount ? column : place }
                if column == 0 { found.rows += 1 }
                if column == place {
                    found.fen &+= Int64(String(decoding: cell, as: UTF8.self)) ?? 0
                }
            }
            return true
        }
        return found
    }

    /// How a measured entry departs from this one, in words; nil if it does not.
    func difference(from found: Self) -> String? {
        let numbers = [
            ("bytes", bytes, found.bytes), ("rows", rows, found.rows), ("fen", fen, found.fen),
        ]
        if let (unit, expected, actual) = numbers.first(where: { $0.1 != $0.2 }) {
            return "it has \(actual) \(unit) instead of \(expected)"
        }
        return sha256.isEmpty || sha256 == found.sha256
            ? nil : "its SHA-256 is \(found.sha256) instead of \(sha256)"
    }

    private static func digest(_ path: String) throws -> (bytes: Int64, sha256: String) {
        guard let file = FileHandle(forReadingAtPath: path) else {
            throw GzipFile.failure("read", path)
        }
        var (context, count) = (SHA256_CTX(), Int64(0))
        SHA256_Init(&context)
        while let chunk = try file.read(upToCount: 1 << 18), !chunk.isEmpty {
            _ = chunk.withUnsafeBytes { SHA256_Update(&context, $0.baseAddress, $0.count) }
            count += Int64(chunk.count)
        }
        var hash = [UInt8](repeating: 0, count: 32)
        SHA256_Final(&hash, &context)
        return (count, hash.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined())
    }
}
