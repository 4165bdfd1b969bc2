import Foundation

/// Where photos are kept. Every method throws `Unavailable` if the store fails.
protocol PhotoStore: Sendable {
    func write(_ jpeg: Data, to name: String) async throws
    /// - Returns: nil if there is no such file.
    func read(_ name: String) async throws -> Data?
    /// Succeeds if there is no such file.
    func remove(_ name: String) async throws
}

extension PhotoStore {
    static var part: String { "the photo store" }
}

extension Settings {
    func photoStore() throws -> any PhotoStore {
        if let url = try serverURL("PHOTOS_URL") {
            guard url.hasPrefix("file:"), url != "file:" else { return try S3Photos(url) }
            return DiskPhotos(folder: String(url.dropFirst("file:".count)))
        }
        if let database = try text("DATABASE_URL"), database.hasPrefix("sqlite:") {
            return DiskPhotos(folder: database.dropFirst("sqlite:".count) + "-photos")
        }
        return DiskPhotos(folder: (environment["STATE_DIRECTORY"] ?? ".") + "/market-photos")
    }
}

/// A folder, which is created at the first upload.
struct DiskPhotos: PhotoStore {
    let folder: String
    private let pool = BlockingPool(Self.part, threads: 4)

    func write(_ jpeg: Data, to name: String) async throws {
        try await withFile(name) { file in
            try FileManager.default.createDirectory(
                at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
            try jpeg.write(to: file, options: .atomic)
        }
    }

    func read(_ name: String) async throws -> Data? {
        try await withFile(name) { file -> Data? in
            do { return try Data(contentsOf: file) } catch CocoaError.fileReadNoSuchFile {
                return nil
            }
        }
    }

    func remove(_ name: String) async throws {
        try await withFile(name) { file in
            guard FileManager.default.fileExists(atPath: file.path) else { return }
            try FileManager.default.removeItem(at: file)
        }
    }

    private func withFile<Value: Sendable>(
        _ name: String, _ body: @escaping @Sendable (URL) throws -> Value
    ) async throws -> Value {
        let file = URL(fileURLWithPath: "\(folder)/\(name)")
        return try await pool.run {
            do { return try body(file) } catch { throw failure(error, at: file) }
        }
    }

    private func failure(_ error: any Error, at file: URL) -> Unavailable {
        var reason = error.localizedDescription
        if let obstacle = FileChecks.obstacle(toWriting: file.path, in: folder) {
            reason = obstacle
        }
        return Unavailable(Self.part, "\(file.path): \(reason)")
    }
}
