import Foundation
import Hummingbird
import NIOCore

/// Uploads and serves the photos of listings and products.
///
/// A photo's row is written before its files and deleted after them, so no file is left behind.
/// Ids are random, so the photos of a listing that is not public cannot be guessed.
struct Photos: Sendable {
    enum Size: String, CaseIterable {
        case large, small

        /// The most pixels of the longer side, and whether to keep only a square from the start.
        ///
        /// A long picture is read by scrolling, so its shorter side keeps up to 800 pixels.
        func bounds(width: Int, height: Int) -> (pixels: Int, isCropped: Bool) {
            let (longer, shorter) = (max(width, height), max(min(width, height), 1))
            switch self {
            case .large: return (min(max(1_600, longer * 800 / shorter), 20_000), false)
            case .small: return (480, longer > 3 * shorter)
            }
        }
    }

    static let maxBytes = 10 << 20
    static let maxPerItem = 12
    static let maxUnusedPerAccount = 100
    static let maxPerAccount = 10_000
    private static let removal = "photo-removal"

    private let platform: Platform
    private let store: any PhotoStore
    private let maxInShop: Int64
    private let converter = PhotoConverter()
    private let uploads = UploadSlots()

    init(_ platform: Platform) async throws {
        self.platform = platform
        store = try platform.settings.photoStore()
        maxInShop = try Self.maxInShop(platform.settings)
        if let folder = store as? DiskPhotos {
            try await platform.database.write { try folder.checkIsShared($0) }
        } else if let bucket = store as? S3Photos {
            try await bucket.check(log: platform.log)
        }
    }

    static func maxInShop(_ settings: Settings) throws -> Int64 {
        try settings.integer("MAX_PHOTOS", default: 1_000_000, in: 0...1_000_000_000)
    }

    func register(in registry: inout Registry) {
        registry.routes.post("/v1/photos", upload)
        registry.routes.get("/v1/photos/{id}", show)
        registry.routes.delete("/v1/photos/{id}", delete)
        registry.onJob(Self.removal, removeUnlessKept)
    }

    /// The different ids in a request's list, which may be absent.
    static func ids(_ field: Field) throws -> [String] {
        var ids: [String] = []
        for item in try field.optional?.list(0...maxPerItem) ?? [] {
            let id = try id(item)
            if !ids.contains(id) { ids.append(id) }
        }
        return ids
    }

    static func ids(stored text: String) -> [String] { text.split(separator: ",").map(String.init) }

    /// Checks that the account uploaded these photos, and saves them from removal.
    static func keep(_ ids: [String], of owner: Int64, in db: any Connection) throws {
        for id in ids.sorted() where Drawings.svg(id) == nil {
            let found = try db.execute(
                """
                UPDATE market_photos SET state = 'kept'
                WHERE photo = \(id) AND owner_id = \(owner) AND state <> 'deleted'
                """)
            guard found == 1 else {
                throw Problem.invalid("photos", "has \(id), which is not yours or was deleted")
            }
        }
    }

    /// Deletes all photos of an account.
    static func forget(of owner: Int64, in db: any Connection) throws {
        for row in try db.rows("SELECT photo FROM market_photos WHERE owner_id = \(owner)") {
            try discard(row.text("photo"), in: db)
        }
    }

    @discardableResult
    static func discard(_ id: String, in db: any Connection) throws -> Bool {
        try Jobs.add(removal, key: id, in: db)
        return try db.execute("UPDATE market_photos SET state = 'deleted' WHERE photo = \(id)") == 1
    }

    private static func id(_ field: Field) throws -> String {
        let id = try field.text(1...32)
        let isUpload = id.utf8.count == 32 && id.utf8.allSatisfy("0123456789abcdef".utf8.contains)
        guard isUpload || Drawings.svg(id) != nil else {
            throw Problem.invalid(field.name, "must be an id from POST /v1/photos")
        }
        return id
    }

    private static func file(_ id: String, _ size: Size) -> String {
        "\(id.prefix(2))/\(id)-\(size.rawValue).jpg"
    }

    private func upload(_ call: Call) async throws -> Response {
        let owner = try await call.verifiedUser(.buyer).id
        return try .json(["id": await add(from: call, owner: owner)], status: .created)
    }

    /// Stores the image in a request's body, and returns its id. It stays for a day unless it is kept.
    func add(from call: Call, owner: Int64) async throws -> String {
        guard try await platform.census.counts(of: .photos).values.reduce(0, +) < maxInShop else {
            throw Problem.conflict(
                "photos-full", "the shop has no room for more photos; tell customer service")
        }
        try uploads.take(for: owner)
        defer { uploads.release(for: owner) }
        let original = try await call.file(upTo: Self.maxBytes)
        try await platform.database.readLatest { try Self.checkLimits(of: owner, in: $0) }
        let images = try await converter.convert(original)
        let id = String(Crypto.digest(Crypto.base64URL(Crypto.randomBytes(32))).prefix(32))
        let dueMs = platform.clock.nowMs + MarketClock.dayMs
        try await platform.database.write { db in
            try db.execute("INSERT INTO market_photos VALUES (\(id), \(owner), 'new')")
            try Jobs.add(Self.removal, key: id, dueMs: dueMs, in: db)
        }
        do {
            for (size, jpeg) in images { try await store.write(jpeg, to: Self.file(id, size)) }
        } catch {
            try await platform.database.write { try Self.discard(id, in: $0) }
            throw error
        }
        return id
    }

    private static func checkLimits(of owner: Int64, in db: any Connection) throws {
        let count: SQL = "SELECT COUNT(*) FROM market_photos WHERE owner_id = \(owner)"
        guard try db.integer("\(count) AND state = 'new'") < maxUnusedPerAccount else {
            throw Problem.conflict(
                "limit", "\(maxUnusedPerAccount) of your photos are unused; use them or wait a day")
        }
        guard try db.integer(count) < maxPerAccount else {
            throw Problem.conflict("limit", "an account may have \(maxPerAccount) photos")
        }
    }

    private func show(_ call: Call) async throws -> Response {
        let id = try Self.id(call.path("id"))
        let size = try call.query("size").optional?.choice(Size.self) ?? .large
        var response: Response
        if let svg = Drawings.svg(id) {
            response = .bytes(ByteBuffer(string: svg), type: "image/svg+xml")
        } else if let stored = try await image(id, size) {
            response = stored
        } else {
            throw Problem.notFound("photo \(id)")
        }
        response.headers[.cacheControl] = "public, max-age=86400, immutable"
        return response
    }

    func image(_ id: String, _ size: Size) async throws -> Response? {
        try await store.read(Self.file(id, size)).map {
            .bytes(ByteBuffer(bytes: $0), type: "image/jpeg")
        }
    }

    /// Only for operators, because an order's copy of a listing shows the seller's photos.
    private func delete(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        let id = try Self.id(call.path("id"))
        try await platform.database.write { db in
            guard try Self.discard(id, in: db) else { throw Problem.notFound("photo \(id)") }
        }
        return .noContent
    }

    private func removeUnlessKept(_ id: String) async throws {
        let found = try await platform.database.write {
            try $0.execute(
                "UPDATE market_photos SET state = 'deleted' WHERE photo = \(id) AND state <> 'kept'"
            )
        }
        guard found == 1 else { return }
        for size in Size.allCases { try await store.remove(Self.file(id, size)) }
        try await platform.database.write {
            try $0.execute("DELETE FROM market_photos WHERE photo = \(id)")
        }
    }
}
