import EdgeTypes
import NodeRuntime
import OutboundHTTP
import Rooms
import Sinks

extension NodeSettings {
    func takeRooms(_ options: inout NodeOptions) throws {
        try take("banned-words") { options.bannedWordsPath = $0 }
        var rooms = RoomSettings()
        try take("room-guests") { rooms.admitsGuests = try Self.flag($0) }
        try take("banned-words-action") {
            guard let action = RoomSettings.BannedWordAction(rawValue: $0) else {
                throw Complaint("expected mask or refuse")
            }
            rooms.bannedWordAction = action
        }
        try take("room-connections-per-user") {
            rooms.connectionsPerUser = try Self.integer($0, 1...100_000)
        }
        try take("rooms-per-connection") {
            rooms.roomsPerConnection = try Self.integer($0, 1...1_024)
        }
        try take("room-event-bytes") {
            rooms.eventBytes = try Self.bytes($0, 1...RoomLimits.eventBytes)
        }
        try take("room-queue-bytes") { rooms.queueBytes = try Self.bytes($0, 1_024...(64 << 20)) }
        try take("room-chat-rate") { rooms.chatRate = try Self.rate($0) }
        try take("room-dm-rate") { rooms.directRate = try Self.rate($0) }
        try take("room-call-rate") { rooms.callRate = try Self.rate($0) }
        try take("room-sample-rate") { rooms.sampleRate = try Self.rate($0) }
        try take("room-viewer-bytes") {
            rooms.viewerBytesPerSecond = $0 == "off" ? nil : try Self.bytes($0, 512...(64 << 20))
        }
        try take("room-ping-interval") { rooms.pingIntervalMs = try Self.heartbeatMs($0) }
        try take("room-pong-timeout") { rooms.pongTimeoutMs = try Self.heartbeatMs($0) }
        try take("message-retention") {
            rooms.messageRetentionMs = try Self.durationMs($0)
            guard (1_000...36_500 * 86_400_000).contains(rooms.messageRetentionMs) else {
                throw Complaint("expected 1s to 36500d")
            }
        }
        try take("room-compression") {
            guard $0 == "deflate" || $0 == "off" else { throw Complaint("expected deflate or off") }
            rooms.compresses = $0 == "deflate"
        }
        options.chatReview = try reviewService()
        rooms.review = try reviewPolicy(hasService: options.chatReview != nil)
        options.rooms = rooms
    }

    private func reviewService() throws -> Webhook? {
        var (secret, service) = ("", Webhook?.none)
        try take("chat-review-secret") { secret = $0 }
        try take("chat-review-url") { url in
            guard OutboundURL(url) != nil else {
                throw Complaint("expected an http:// or https:// URL")
            }
            service = try? Webhook.parse("review \(url) \(secret)").first
            guard service != nil else {
                throw Complaint(
                    "needs DOWNPOUR_CHAT_REVIEW_SECRET: whsec_ and at least 16 bytes in Base64, "
                        + "as from `openssl rand -base64 32`")
            }
        }
        return service
    }

    private func reviewPolicy(hasService: Bool) throws -> ReviewPolicy? {
        var policy = ReviewPolicy()
        for name in ["chat-review", "chat-review-fallback", "chat-review-timeout"] where !hasService
        {
            try take(name) { _ in
                throw Complaint("needs DOWNPOUR_CHAT_REVIEW_URL; set that, or remove \(name)")
            }
        }
        guard hasService else { return nil }
        try take("chat-review") {
            guard let mode = ReviewPolicy.Mode(rawValue: $0) else {
                throw Complaint("expected before or after")
            }
            policy.mode = mode
        }
        try take("chat-review-fallback") {
            guard let fallback = ReviewPolicy.Fallback(rawValue: $0) else {
                throw Complaint("expected deliver or reject")
            }
            policy.fallback = fallback
        }
        try take("chat-review-timeout") {
            let isBefore = policy.mode == .before
            let seconds =
                (isBefore ? ReviewPolicy.longestWaitMs : ReviewPolicy.longestRequestMs) / 1_000
            policy.timeoutMs = try Self.durationMs($0)
            guard (100...(seconds * 1_000)).contains(policy.timeoutMs) else {
                throw Complaint("expected 100ms to \(seconds)s")
            }
        }
        return policy
    }

    private static func heartbeatMs(_ text: String) throws -> Int64 {
        let ms = try durationMs(text)
        guard (100...3_600_000).contains(ms) else { throw Complaint("expected 100ms to 1h") }
        return ms
    }
}
