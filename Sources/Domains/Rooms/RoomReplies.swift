public import EdgeMachine

/// The replies of the commands of rooms.
public enum RoomReplies {
    static let info = ReplyType.map(
        "Room",
        [
            .integer("members"), .integer("users"), .integer("likes"), .integer("offset"),
            .text("epoch"), .word("state", "live", "closed"), .text("host").orNull,
            .text("title").orNull, .integer("opened").orNull, .integer("slow"),
        ])

    public static let live = ReplyType.map(
        "LiveRoom",
        [
            .text("id"), .text("title"), .text("host"), .text("cover"), .integer("members"),
            .integer("opened"),
        ])

    static let message = ReplyType.map(
        "ChatMessage",
        [
            .text("id"), .text("user").orNull, .text("text").orNull, .integer("at"),
            .text("info").orNull, .text("extra").orNull,
        ])

    static let sanction = ReplyType.map(
        "Sanction", [.text("user"), .integer("until").orNull, .word("by", "operator", "moderator")])

    static let win = ReplyType.map(
        "Win",
        [
            .text("user"), .integer("amount"), .integer("packet"), .integer("at"),
            .text("info").orNull, .text("prize").orAbsent,
        ])

    static let giver = ReplyType.row("Giver", [.text("user"), .integer("fen")])
}
