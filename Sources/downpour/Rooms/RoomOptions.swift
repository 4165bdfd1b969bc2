import ArgumentParser
import EdgeServer
import EdgeTypes
import Rooms

/// The flags of `downpour node` for rooms.
struct RoomOptions: ParsableArguments {
    @Flag(help: "Let connections without a token watch rooms.") var roomGuests = false
    @Option(help: "A file of banned words, one a line; read again on SIGHUP.")
    var bannedWords: String?
    @Option(help: "What happens to a text with a banned word: mask or refuse (mask).")
    var bannedWordsAction: String?
    @Option(help: "Most WebSocket connections of one user (8).") var roomConnectionsPerUser: String?
    @Option(help: "Most rooms of one connection (16).") var roomsPerConnection: String?
    @Option(help: "Longest event or notice in bytes (4096).") var roomEventBytes: String?
    @Option(help: "PER_SECOND[:BURST] chat messages of a user in a room; 0 is no limit (1:3).")
    var roomChatRate: String?
    @Option(help: "PER_SECOND[:BURST] direct messages of a user (1:3).") var roomDmRate: String?
    @Option(help: "PER_SECOND[:BURST] other calls of a user (10:20).") var roomCallRate: String?
    @Option(help: "PER_SECOND[:BURST] chat messages of a room that reach everyone (100).")
    var roomSampleRate: String?
    @Option(help: "How often viewers are pinged (25s).") var roomPingInterval: String?
    @Option(help: "How long a viewer has for its pong (8s).") var roomPongTimeout: String?
    @Option(help: "Bytes of events that may wait for a slow viewer (262144).")
    var roomQueueBytes: String?

    /// By the setting's name.
    var flags: [(String, String?)] {
        [
            ("room-guests", roomGuests ? "true" : nil), ("banned-words", bannedWords),
            ("banned-words-action", bannedWordsAction),
            ("room-connections-per-user", roomConnectionsPerUser),
            ("rooms-per-connection", roomsPerConnection), ("room-event-bytes", roomEventBytes),
            ("room-chat-rate", roomChatRate), ("room-dm-rate", roomDmRate),
            ("room-call-rate", roomCallRate), ("room-sample-rate", roomSampleRate),
            ("room-ping-interval", roomPingInterval), ("room-pong-timeout", roomPongTimeout),
            ("room-queue-bytes", roomQueueBytes),
        ]
    }
}

extension NodeSettings {
    static let roomNames: Set<String> = [
        "room-guests", "banned-words", "banned-words-action", "room-connections-per-user",
        "rooms-per-connection", "room-event-bytes", "room-chat-rate", "room-dm-rate",
        "room-call-rate", "room-sample-rate", "room-ping-interval", "room-pong-timeout",
        "room-queue-bytes",
    ]

    func takeRooms(_ options: inout NodeOptions) throws {
        try take("banned-words") { options.bannedWordsPath = $0 }
        var rooms = RoomSettings()
        try take("room-guests") { rooms.admitsGuests = try Self.flag($0) }
        try take("banned-words-action") {
            guard let action = RoomSettings.BannedWordAction(rawValue: $0) else {
                throw Complaint("mask or refuse")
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
            rooms.eventBytes = try Self.integer($0, 1...RoomLimits.eventBytes)
        }
        try take("room-queue-bytes") { rooms.queueBytes = try Self.integer($0, 1_024...(64 << 20)) }
        try take("room-chat-rate") { rooms.chatRate = try Self.rate($0) }
        try take("room-dm-rate") { rooms.directRate = try Self.rate($0) }
        try take("room-call-rate") { rooms.callRate = try Self.rate($0) }
        try take("room-sample-rate") { rooms.sampleRate = try Self.rate($0) }
        try take("room-ping-interval") { rooms.pingIntervalMs = try Self.heartbeatMs($0) }
        try take("room-pong-timeout") { rooms.pongTimeoutMs = try Self.heartbeatMs($0) }
        options.rooms = rooms
    }

    private static func heartbeatMs(_ text: String) throws -> Int64 {
        let ms = try durationMs(text)
        guard (100...3_600_000).contains(ms) else { throw Complaint("a duration from 100ms to 1h") }
        return ms
    }
}
