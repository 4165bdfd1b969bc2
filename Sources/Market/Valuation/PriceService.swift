import Foundation
import NIOCore

/// An HTTP service that knows new prices, with its replies cached.
struct PriceService: Sendable {
    private struct Reply: Decodable { let newPrice: Int64 }

    private static let name = "the price service"
    private static let timeoutMs = 3_000
    private static let priceLifetime = Duration.seconds(3_600)
    private static let unknownLifetime = Duration.seconds(60)
    private static let unreserved = CharacterSet(
        charactersIn: "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~")

    /// Ends in `?` or `&`.
    private let prefix: String
    private let cache: any Cache
    private let curl = Curl(Self.name, connections: 8)
    private let fetches = SharedFetches<String, Int64?>(Self.name)

    init(_ text: String, cache: any Cache) throws(SettingError) {
        guard let url = URLComponents(string: text), ["http", "https"].contains(url.scheme),
            url.host?.isEmpty == false, url.fragment == nil, let encoded = url.string
        else { throw SettingError("PRICE_URL", "must be like https://host/path") }
        prefix = encoded + (url.query == nil ? "?" : "&")
        self.cache = cache
    }

    /// - Returns: nil if the service does not know the model.
    func price(of car: CarModel) async throws -> Int64? {
        let names = [car.brand, car.series, car.model].map {
            $0.addingPercentEncoding(withAllowedCharacters: Self.unreserved) ?? ""
        }
        let url = "\(prefix)brand=\(names[0])&series=\(names[1])&model=\(names[2])"
        let key = "market:price:1:\(Crypto.digest(url))"
        return try await fetches.value(for: key) {
            if let cached = await cache.value(for: key) {
                return Int64(String(buffer: cached)).flatMap(Self.valid)
            }
            // libcurl's own timeout does not cover the wait for a free connection.
            let price = try await withDeadline(.milliseconds(Self.timeoutMs), for: Self.name) {
                try await fetch(url)
            }
            await cache.set(
                ByteBuffer(string: price.map { String($0) } ?? "unknown"), for: key,
                lifetime: price == nil ? Self.unknownLifetime : Self.priceLifetime)
            return price
        }
    }

    private func fetch(_ url: String) async throws -> Int64? {
        let reply = try await curl.http("GET", url, timeoutMs: Self.timeoutMs)
        if reply.status == 404 { return nil }
        guard reply.status == 200 else { throw Unavailable(Self.name, "status \(reply.status)") }
        guard let body = try? JSONDecoder().decode(Reply.self, from: reply.body),
            let price = Self.valid(body.newPrice)
        else { throw Unavailable(Self.name, "its reply has no positive integer newPrice") }
        return price
    }

    private static func valid(_ price: Int64) -> Int64? {
        (1...Field.maxID).contains(price) ? price : nil
    }
}
