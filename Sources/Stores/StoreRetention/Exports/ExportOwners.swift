import EdgeStores
import Foundation
import TextFiles

/// The users and wallets that one export file names, so that an erasure need not read that file.
///
/// The list is a file in the folder `.owners` of the directory of exports: the export's size and
/// time, the number of keys, and the keys in ascending order, as 64-bit little-endian integers. It
/// is only a cache. One that is missing, cut off or of another version of the export is made again.
struct ExportOwners {
    private static let folder = ".owners"
    private static let headerWords = 4
    /// The columns that hold a user's id or a wallet's name.
    private static let columns = Set(
        ["user", "user_text", "wallet", "peer", "payer", "payee", "sender", "host", "buyer"]
            .map { Array($0.utf8) })

    private let directory: String
    /// The export's path below the directory.
    private let name: String

    var path: String { "\(directory)/\(name)" }
    private var listName: String {
        String(UInt64(bitPattern: UserIndex.key(Array(name.utf8))), radix: 16)
    }
    private var listPath: String { "\(directory)/\(Self.folder)/\(listName)" }
    private var isFinished: Bool { name.hasSuffix(".csv.gz") }

    /// One for each export file below a directory, finished or not, in the order of their names.
    static func all(in directory: String) throws -> [ExportOwners] {
        guard FileManager.default.fileExists(atPath: directory) else { return [] }
        return try FileManager.default.subpathsOfDirectory(atPath: directory)
            .filter { $0.hasSuffix(".csv.gz") || $0.hasSuffix(".csv.gz.part") }
            .filter { !DesktopFiles.includes($0) }.sorted()
            .map { ExportOwners(directory: directory, name: $0) }
    }

    /// Makes the lists that are missing, and deletes those of files that are gone. It blocks.
    /// An erasure reports the files that cannot be read.
    static func update(in directory: String, while mayContinue: () -> Bool) {
        guard let files = try? all(in: directory).filter(\.isFinished) else { return }
        let (used, path) = (Set(files.map(\.listName)), "\(directory)/\(folder)")
        for name in (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []
        where !used.contains(name) {
            unlink("\(path)/\(name)")
        }
        for file in files where mayContinue() { _ = try? file.hasAny(of: []) }
    }

    /// O(log n) for each key if the file has a list. Otherwise it reads the file, and makes one.
    ///
    /// - Parameter keys: of `UserIndex.key`.
    func hasAny(of keys: [Int64]) throws -> Bool {
        var status = stat()
        guard stat(path, &status) == 0 else { throw GzipFile.failure("read", path) }
        let version = [status.st_size, status.st_mtim.tv_sec, status.st_mtim.tv_nsec].map {
            Int64($0)
        }
        if let found = search(keys, version) { return found }
        let owners = try read()
        if isFinished { save(version + [Int64(owners.count)] + owners.sorted()) }
        return !owners.isDisjoint(with: keys)
    }

    /// Nil if there is no valid list.
    private func search(_ keys: [Int64], _ version: [Int64]) -> Bool? {
        let descriptor = open(listPath, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        func word(_ place: Int) -> Int64? {
            var value: Int64 = 0
            return pread(descriptor, &value, 8, 8 * place) == 8 ? Int64(littleEndian: value) : nil
        }
        let words = lseek(descriptor, 0, SEEK_END) / 8
        let header = version + [Int64(words - Self.headerWords)]
        guard (0..<Self.headerWords).compactMap(word) == header else { return nil }
        for key in Set(keys) {
            var (low, high) = (Self.headerWords, words)
            while low < high {
                let middle = (low + high) / 2
                guard let found = word(middle) else { return nil }
                if found == key { return true }
                if found < key { low = middle + 1 } else { high = middle }
            }
        }
        return false
    }

    private func read() throws -> Set<Int64> {
        var (reader, places, keys) = (ExportCSV.Reader(), Set<Int>(), Set<Int64>())
        try GzipFile(path: path).read { bytes in
            reader.take(bytes) { line, column, cell in
                if line == 0, Self.columns.contains(cell) { places.insert(column) }
                if line > 0, places.contains(column) { keys.insert(UserIndex.key(cell)) }
            }
            return true
        }
        return keys
    }

    /// In a directory that cannot be written, the export is read again the next time.
    private func save(_ words: [Int64]) {
        mkdir("\(directory)/\(Self.folder)", 0o750)
        let suffix = String(UInt64.random(in: 0 ... .max), radix: 16)
        try? GzipFile.replace(
            listPath, through: "\(listPath).\(suffix)",
            with: words.map(\.littleEndian).withUnsafeBytes { Data($0) })
    }
}
