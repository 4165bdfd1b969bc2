import EdgeStores
import Foundation
import TextFiles

/// Checks export files against their manifests, and the manifests against the store. It changes
/// nothing.
public struct ExportVerification: Sendable {
    /// What was found about one file.
    public struct Remark: Sendable, Equatable {
        public enum Kind: String, Sendable {
            case missing, damaged
            /// A manifest is missing, cannot be read, or contradicts the store.
            case manifest
            /// A node is still writing the file, or has stopped doing so. Not a fault.
            case unfinished
            /// An earlier release has written it, so only its compression was checked. Not a fault.
            case unlisted
        }

        public let kind: Kind
        public let file: String
        public let detail: String

        public var isFault: Bool { kind != .unfinished && kind != .unlisted }
    }

    public private(set) var remarks: [Remark] = []
    /// The files that are as they were written, and their rows.
    public private(set) var files = 0
    public private(set) var rows: Int64 = 0
    public private(set) var periods = 0

    public var isIntact: Bool { !remarks.contains(where: \.isFault) }

    private let directories: [String]

    /// Blocks. O(the files of the chosen periods).
    ///
    /// - Parameters:
    ///   - directories: each file must be in at least one, and every copy must be intact.
    ///   - store: nil to trust the manifests beside the files.
    ///   - prefix: only the periods whose folder's name begins with it.
    ///   - progress: is given each period's name before it is checked.
    /// - Throws: `StoreError`, and the error of a directory that cannot be listed.
    public init(
        directories: [String], store: StoreURL?, period prefix: String = "",
        progress: (String) -> Void = { _ in }
    ) throws {
        self.directories = directories
        var stored: [String: [ExportManifest.Entry]] = [:]
        if let engine = try store.map(Self.open) {
            defer { engine.close() }
            stored = Dictionary(
                grouping: try ExportManifest.stored(beginning: prefix, engine), by: \.folder)
        }
        let present = try directories.flatMap(FileManager.default.contentsOfDirectory(atPath:))
            .filter { $0.hasPrefix(prefix) && $0.hasSuffix("Z") && !DesktopFiles.includes($0) }
        for folder in Set(stored.keys).union(present).sorted() {
            progress(folder)
            periods += 1
            check(folder, stored: stored[folder] ?? [])
        }
    }

    /// Finance may read only some tables, so the schema of a database server is not checked.
    private static func open(_ store: StoreURL) throws -> any SQLEngine {
        guard case .mysql(let address) = store else { return try store.openForReading() }
        var options = MySQLOptions()
        options.needsWriting = false
        return try MySQLEngine(address, options)
    }

    private mutating func note(_ kind: Remark.Kind, _ file: String, _ detail: String) {
        remarks.append(Remark(kind: kind, file: file, detail: detail))
    }

    private mutating func check(_ folder: String, stored: [ExportManifest.Entry]) {
        var entries = Dictionary(stored.map { ($0.name, $0) }) { first, _ in first }
        var (listed, present): (Set<String>, Set<String>) = ([], [])
        for directory in directories {
            let path = "\(directory)/\(folder)"
            let names = ((try? FileManager.default.contentsOfDirectory(atPath: path)) ?? [])
                .filter { !DesktopFiles.includes($0) }
            present.formUnion(names.filter { $0.hasSuffix(".csv.gz") }.map { "\(folder)/\($0)" })
            let file = "\(path)/\(ExportManifest.fileName)"
            do {
                for entry in try ExportManifest.read(folder: path)?.files ?? [] {
                    listed.insert(entry.name)
                    // A store that was restored may know the file from when it was shorter.
                    if let known = entries[entry.name], !known.sha256.isEmpty {
                        if known != entry {
                            note(.manifest, file, "it is wrong about \(entry.name)")
                        }
                    } else {
                        entries[entry.name] = entry
                    }
                }
            } catch { note(.manifest, file, "it cannot be read") }
        }
        let omitted = stored.filter {
            !$0.sha256.isEmpty && present.contains($0.name) && !listed.contains($0.name)
        }
        if let first = omitted.first {
            note(
                .manifest, "\(folder)/\(ExportManifest.fileName)", "it does not list \(first.name)")
        }
        for name in present.union(entries.keys).sorted() {
            check(file: name, entries[name], isPresent: present.contains(name))
        }
    }

    private mutating func check(file name: String, _ entry: ExportManifest.Entry?, isPresent: Bool)
    {
        guard isPresent else { return checkAbsent(name, entry) }
        var isIntact = true
        for path in paths(name) {
            let problem: String?
            do {
                let found = try (entry ?? .init(name: name, table: "", node: "")).measuring(path)
                problem = entry?.difference(from: found)
            } catch { problem = "\(error)" }
            guard let problem else { continue }
            isIntact = false
            note(.damaged, path, problem + (entry.map { "; it held \($0.rows) rows" } ?? ""))
        }
        guard isIntact else { return }
        guard let entry else {
            return note(.unlisted, name, "no manifest says what it should hold")
        }
        (files, rows) = (files + 1, rows + entry.rows)
    }

    private mutating func checkAbsent(_ name: String, _ entry: ExportManifest.Entry?) {
        guard let entry else { return }
        guard let part = paths(name + ".part").first else {
            return note(.missing, name, "node \(entry.node) wrote \(entry.rows) rows to it")
        }
        let size = (try? FileManager.default.attributesOfItem(atPath: part))?[.size] as? NSNumber
        guard size?.int64Value ?? 0 >= entry.bytes else {
            return note(.damaged, part, "it has lost some of its \(entry.bytes) bytes")
        }
        note(.unfinished, part, "node \(entry.node) has written \(entry.rows) rows so far")
    }

    private func paths(_ name: String) -> [String] {
        directories.map { "\($0)/\(name)" }.filter { FileManager.default.fileExists(atPath: $0) }
    }
}
