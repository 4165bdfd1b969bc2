import HTTPTypes
import Hummingbird
import NIOCore

/// Serves detail pages, from the cache where it has a current one.
///
/// A change shows almost at once. Only view counts, similar cars and new prices can be as old as
/// the cache's maximum age.
struct DetailPages: Sendable {
    /// Requests share a fetch only if it began after the last change that they know of.
    private struct Fetch: Hashable {
        let listing: Int64
        let version: Int64
    }

    private typealias Entry = (version: Int64, json: ByteBuffer)

    private static let header = HTTPField.Name("X-Cache")!
    /// How long a page with missing parts is cached, so that an outage does not multiply the load.
    private static let incompleteAge = Duration.seconds(1)
    private static let orderEvents = ["reserved", "paid", "expired", "cancelled", "refunded"]

    private let platform: Platform
    private let parts: DetailParts
    private let cache: any Cache
    private let maxAgeSeconds: Int64
    private let fetches = SharedFetches<Fetch, Entry>("the detail page")

    init(_ platform: Platform, parts: DetailParts, cache: any Cache) throws {
        self.platform = platform
        self.parts = parts
        self.cache = cache
        maxAgeSeconds = try platform.settings.integer(
            "DETAIL_MAX_AGE_SECONDS", default: 30, in: 0...300)
    }

    func register(in registry: inout Registry) async throws {
        registry.routes.get("/v1/listings/{id}/detail", show)
        // A copy without a cache does this too, because it takes a share of the events.
        for name in Self.orderEvents {
            registry.onEvent("order.\(name)") { event, db in
                guard let listing = try Stock.listing(of: event, in: db) else { return }
                try DetailInvalidations.add(listing.id, in: db)
            }
        }
        registry.loop("pruning the changes of detail pages", every: .seconds(60)) {
            try await DetailInvalidations.prune(platform.database)
        }
        // The margin covers a slow write to the cache, and clocks that differ between machines.
        let period = Duration.seconds(maxAgeSeconds + 10)
        registry.loop("forgetting the versions of detail pages", every: .zero) {
            try await Task.sleep(for: period)
            DetailInvalidations.known.age()
            return true
        }
        guard maxAgeSeconds > 0 else { return }
        let feed = try await InvalidationFeed(platform.database, period: period)
        registry.loop("reading the changes of detail pages", every: .milliseconds(100)) {
            try await feed.read()
        }
    }

    private func show(_ call: Call) async throws -> Response {
        let id = try call.path("id").id()
        guard maxAgeSeconds > 0, let required = DetailInvalidations.known.required(for: id) else {
            return Self.reply(ByteBuffer(bytes: try await parts.page(of: id).json), "miss")
        }
        // Copies with another maximum age remember versions for another time, so they share no pages.
        let key = "market:detail:1:\(maxAgeSeconds):\(id)"
        if let cached = await cache.value(for: key), let page = Self.unpack(cached),
            page.version >= required
        {
            return Self.reply(page.json, "hit")
        }
        let fetch = Fetch(listing: id, version: required)
        var page = try await fetches.value(for: fetch) { try await fill(key, listing: id) }
        // This copy knows its own changes before they commit, and a fetch may begin in between.
        if page.version < required {
            page = try await fetches.value(for: fetch) { try await fill(key, listing: id) }
        }
        return Self.reply(page.json, "miss")
    }

    private func fill(_ key: String, listing: Int64) async throws -> Entry {
        let start = ContinuousClock.now
        let page = try await parts.page(of: listing)
        var entry = ByteBuffer(string: "\(page.version)\n")
        let headerBytes = entry.readableBytes
        entry.writeBytes(page.json)
        let left = Duration.seconds(maxAgeSeconds) - start.duration(to: .now)
        await cache.set(
            entry, for: key, lifetime: page.isComplete ? left : min(left, Self.incompleteAge))
        entry.moveReaderIndex(forwardBy: headerBytes)
        return (page.version, entry)
    }

    /// A cached page is its version, a line break and its JSON.
    private static func unpack(_ entry: ByteBuffer) -> Entry? {
        var entry = entry
        guard let end = entry.readableBytesView.firstIndex(of: UInt8(ascii: "\n")),
            let version = entry.readString(length: end - entry.readerIndex).flatMap({ Int64($0) })
        else { return nil }
        entry.moveReaderIndex(forwardBy: 1)
        return (version, entry)
    }

    private static func reply(_ json: ByteBuffer, _ outcome: String) -> Response {
        var response = Response.bytes(json)
        response.headers[header] = outcome
        return response
    }
}
