import NIOCore

/// Keeps UTF-8 texts for a while. It may forget any of them early, and it never fails.
protocol Cache: Sendable {
    func value(for key: String) async -> ByteBuffer?
    func set(_ value: ByteBuffer, for key: String, lifetime: Duration) async
}

extension Platform {
    /// The cache that the settings choose. Make one, and share it between the services.
    func makeCache() throws -> any Cache {
        let mebibytes = try settings.integer("CACHE_MIB", default: 64, in: 1...65_536)
        guard let url = try settings.text("CACHE_URL") else {
            return MemoryCache(maxBytes: Int(mebibytes) << 20)
        }
        return try RedisCache(url, log: log)
    }
}
