import Synchronization

/// Tells the edge the names of goods and buyers, which its console shows beside their ids.
///
/// Nothing depends on a name, so they wait in this copy's memory and cost the database nothing.
/// One that is lost leaves the console with the id, until the sale's start or the next order.
final class ConsoleNames: Sendable {
    enum Subject: Hashable, Sendable {
        case sku(String)
        case buyer(Int64)
    }

    /// The body of the admin API's `POST /v1/names`.
    struct Batch: Encodable, Equatable, Sendable {
        var stock: [String: String] = [:]
        var users: [String: String] = [:]
    }

    private struct Entry: Equatable {
        let name: String
        let addedAt: ContinuousClock.Instant
    }

    static let limit = 50_000
    /// Less than an erasure waits, so that no name reaches the edge after its user was erased.
    static let lifetime = Duration.seconds(Tokens.lifetimeSeconds / 2)
    /// So many of the longest names fit into a request.
    private static let batchSize = 150
    private static let maxScalars = 64

    private let waiting = Mutex<[Subject: Entry]>([:])

    var count: Int { waiting.withLock { $0.count } }

    /// Drops a buyer's name while `limit` names wait.
    ///
    /// - Parameter detail: follows the name, and is kept when a long name is cut.
    func add(
        _ name: String, detail: String? = nil, for subject: Subject,
        now: ContinuousClock.Instant = .now
    ) {
        let tail = detail.map { " · \($0)" } ?? ""
        let head = name.unicodeScalars.prefix(max(0, Self.maxScalars - tail.unicodeScalars.count))
        let line = (Array(head) + tail.unicodeScalars).prefix(Self.maxScalars)
            .filter { $0.properties.generalCategory != .control }
        let entry = Entry(name: String(String.UnicodeScalarView(line)), addedAt: now)
        waiting.withLock {
            if case .buyer = subject, $0.count >= Self.limit { return }
            $0[subject] = entry
        }
    }

    func register(in registry: inout Registry) throws {
        let (admin, log) = (try EdgeAdminAPI(registry.platform.settings), registry.platform.log)
        registry.loop("naming goods and buyers in the console", every: .seconds(1)) { [self] in
            try await flush { batch in
                let reply = try await admin.post("/v1/names", batch)
                guard reply.status != 200 else { return }
                let words = String(decoding: reply.body.prefix(400), as: UTF8.self)
                guard reply.status < 500 else { throw Unavailable("the edge's console", words) }
                // The node has no store, or is of the previous release. A retry would not help.
                log.info("the edge's console takes no names", metadata: ["reply": "\(words)"])
            }
        }
    }

    /// Sends one batch, the goods first. If `send` throws, its names keep waiting.
    ///
    /// - Returns: true if there may be more.
    func flush(now: ContinuousClock.Instant = .now, _ send: (Batch) async throws -> Void)
        async throws -> Bool
    {
        let taken = waiting.withLock { waiting in
            waiting = waiting.filter { now - $0.value.addedAt < Self.lifetime }
            let goods = waiting.filter { if case .sku = $0.key { true } else { false } }
            return Array((goods.isEmpty ? waiting : goods).prefix(Self.batchSize))
        }
        guard !taken.isEmpty else { return false }
        var batch = Batch()
        for (subject, entry) in taken {
            switch subject {
            case .sku(let sku): batch.stock[sku] = entry.name
            case .buyer(let id): batch.users[String(id)] = entry.name
            }
        }
        try await send(batch)
        return waiting.withLock { waiting in
            for (subject, entry) in taken where waiting[subject] == entry { waiting[subject] = nil }
            return !waiting.isEmpty
        }
    }
}
