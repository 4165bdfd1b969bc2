import EdgeServer
import EdgeTypes
import Rooms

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
        try take("room-ping-interval") { rooms.pingIntervalMs = try Self.heartbeatMs($0) }
        try take("room-pong-timeout") { rooms.pongTimeoutMs = try Self.heartbeatMs($0) }
        try take("message-retention") {
            rooms.messageRetentionMs = try Self.durationMs($0)
            guard (1_000...36_500 * 86_400_000).contains(rooms.messageRetentionMs) else {
                throw Complaint("expected 1s to 36500d")
            }
        }
        options.rooms = rooms
    }

    private static func heartbeatMs(_ text: String) throws -> Int64 {
        let ms = try durationMs(text)
        guard (100...3_600_000).contains(ms) else { throw Complaint("expected 100ms to 1h") }
        return ms
    }
}
