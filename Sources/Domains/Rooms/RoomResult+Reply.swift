import EdgeTypes
import JSON
import RoomTypes

extension RoomResult {
    /// The result as a back end sees it, in the shape that its command's `spec` names.
    ///
    /// - Parameter isForHTTP: true if the live list has the details of its rooms.
    public func reply(isForHTTP: Bool) -> (shape: ReplyShape, error: ErrorCode, body: Value?) {
        func number(_ value: some BinaryInteger) -> Value { .integer(Int64(clamping: value)) }
        let body: Value
        switch self {
        case .ok: return (.ok, .tryAgain, nil)
        case .failure(let code, let text): return (.error, code, .text(text))
        case .history, .presence, .muted, .messages, .json, .refused, .shared, .summary:
            return (.error, .unknown, .text(Self.unexpectedText))
        case .host(let host): body = host?.value ?? .null
        case .published(let offset, let isRepeat):
            body = .array([.text(isRepeat ? "repeat" : "published"), number(offset)])
        case .info(let info):
            body = .map([
                .init("members", number(info.members)), .init("users", number(info.users)),
                .init("likes", number(info.likes)), .init("offset", number(info.position.offset)),
                .init("epoch", .text(info.position.epoch.hexText)),
                .init("state", .text(info.isLive ? "live" : "closed")),
                .init("host", info.broadcast.map { .text($0.host.description) } ?? .null),
                .init("title", info.broadcast.map { .text($0.title) } ?? .null),
                .init("opened", info.broadcast.map { .integer($0.openedMs) } ?? .null),
                .init("slow", .integer(info.slowMs)),
            ])
        case .members(let cursor, let users):
            body = .array([.text(String(cursor)), .array(users.map { .text($0.description) })])
        case .chatPage(let cursor, let items):
            body = .array([.text(String(cursor)), .array(items.map(\.value))])
        case .sanctions(let cursor, let items):
            body = .array([.text(String(cursor)), .array(items.map(\.value))])
        case .connections(let count): body = number(count)
        case .sent(let id, let isRepeat):
            body = .array([.text(isRepeat ? "repeat" : "sent"), .text(id)])
        case .list(let page):
            let rooms = (page.rooms ?? []).map { isForHTTP ? $0.value : .text($0.room.name) }
            body = .array([.text(String(page.cursor)), .array(rooms)])
        case .userInfo(let connections, let nodes, let unacknowledged):
            body = .map([
                .init("online", number(min(connections, 1))),
                .init("connections", number(connections)), .init("nodes", number(nodes)),
                .init("unacknowledged", number(unacknowledged)),
            ])
        }
        return (.body, .tryAgain, body)
    }
}

extension LiveRoom {
    fileprivate var value: Value {
        .map([
            .init("id", .text(room.name)), .init("title", .text(broadcast.title)),
            .init("host", .text(broadcast.host.description)),
            .init("cover", .text(broadcast.cover)),
            .init("members", .integer(Int64(clamping: members))),
            .init("opened", .integer(broadcast.openedMs)),
        ])
    }
}

extension HistoryItem {
    fileprivate var value: Value {
        func text(_ bytes: [UInt8]?) -> Value {
            bytes.map { .text(String(decoding: $0, as: UTF8.self)) } ?? .null
        }
        return json.withUnsafeBytes { bytes -> Value in
            guard let chat = JSONSlice(validating: bytes) else { return .null }
            return .map([
                .init("id", .text(id)), .init("user", text(chat["user"]?.text?.bytes)),
                .init("text", text(chat["text"]?.text?.bytes)),
                .init("at", .integer(chat["at"]?.signed ?? 0)),
                .init("info", text(chat["info"]?.compacted())),
                .init("extra", text(chat["extra"]?.compacted())),
            ])
        }
    }
}

extension ListedSanction {
    fileprivate var value: Value {
        .map([
            .init("user", .text(user.description)),
            .init("until", untilMs == .max ? .null : .integer(untilMs)),
            .init("by", .text(isByOperator ? "operator" : "moderator")),
        ])
    }
}
