import JSON
import ViewerProtocol

/// The JSON commands that simulated viewers send. A command's id names its kind.
enum ViewerCommand: UInt64 {
    case connect = 1
    case subscribe, chat, unsubscribe, acknowledge
    /// Any other `rpc`.
    case call
    case history
    /// An `rpc` that many viewers send at once.
    case read
    /// The same for the list of members, which the rule `roomPrivacy` keeps from viewers.
    case roster

    static let pong = Array("{}".utf8)

    static func connect(user: String) -> [UInt8] {
        Self.connect.frame(#""connect":{"data":{"user":"\#(user)"}}"#)
    }

    static func connect(token: String) -> [UInt8] {
        Self.connect.frame(#""connect":{"token":"\#(token)"}"#)
    }

    static func subscribe(_ channel: String, from position: ViewerPosition?) -> [UInt8] {
        let recovery = position.map {
            #","recover":true,"epoch":"\#($0.epoch)","offset":\#($0.offset)"#
        }
        return Self.subscribe.frame(#""subscribe":{"channel":"\#(channel)"\#(recovery ?? "")}"#)
    }

    static func chat(_ channel: String) -> [UInt8] {
        Self.chat.frame(#""publish":{"channel":"\#(channel)","data":{"text":"hello"}}"#)
    }

    static func unsubscribe(_ channel: String) -> [UInt8] {
        Self.unsubscribe.frame(#""unsubscribe":{"channel":"\#(channel)"}"#)
    }

    static func history(_ channel: String) -> [UInt8] {
        Self.history.frame(#""history":{"channel":"\#(channel)"}"#)
    }

    func rpc(_ method: String, _ fields: String) -> [UInt8] {
        frame(#""rpc":{"method":"\#(method)","data":{\#(fields)}}"#)
    }

    /// The method that a frame calls; nil if the frame is no `rpc`.
    static func method(of frame: [UInt8]) -> String? {
        frame.withUnsafeBytes { JSONSlice(validating: $0)?["rpc"]?["method"]?.text?.bytes }
            .map { String(decoding: $0, as: UTF8.self) }
    }

    private func frame(_ body: String) -> [UInt8] { Array(#"{"id":\#(rawValue),\#(body)}"#.utf8) }
}

/// A place in a room's events, as an SDK keeps it.
struct ViewerPosition: Hashable {
    var epoch: String
    var offset: UInt64
}

/// One line of a WebSocket message to a viewer.
enum ViewerReply {
    enum Item {
        /// `number` is the back end's name for the event.
        case event(offset: UInt64, number: UInt64)
        case chat(id: String)
        case stats
    }

    case ping
    case done(ViewerCommand)
    case failed(ViewerCommand, code: UInt64)
    case subscribed(ViewerPosition, isRecovered: Bool, missed: [Item])
    case history(ViewerPosition)
    case publication(Item)
    /// `name` is as in `InboxOracle`.
    case inbox(name: String, id: String, seq: UInt64)
    case unsubscribed(code: UInt64)
    case unreadable(String)

    /// The payload of the event with this number.
    static func eventText(_ number: Int) -> String { #"{"n":\#(number)}"# }
    static func eventData(_ number: Int) -> [UInt8] { Array(eventText(number).utf8) }

    static func parse(_ message: [UInt8]) -> [ViewerReply] {
        message.split(separator: UInt8(ascii: "\n")).map { line in
            line.withUnsafeBytes { JSONSlice(validating: $0).flatMap(reply) }
                ?? .unreadable(String(decoding: line, as: UTF8.self))
        }
    }

    private static func reply(_ json: JSONSlice) -> ViewerReply? {
        if json.bytes.count == 2 { return .ping }
        if let push = json["push"] {
            if let code = push["unsubscribe"]?["code"]?.unsigned {
                return .unsubscribed(code: code)
            }
            if text(push["channel"]) == "inbox" { return push["pub"]?["data"].flatMap(message) }
            return push["pub"].flatMap(item).map { .publication($0) }
        }
        guard let command = json["id"]?.unsigned.flatMap(ViewerCommand.init) else { return nil }
        if let code = json["error"]?["code"]?.unsigned { return .failed(command, code: code) }
        if let result = json["history"], let epoch = text(result["epoch"]) {
            return .history(ViewerPosition(epoch: epoch, offset: result["offset"]?.unsigned ?? 0))
        }
        guard command == .subscribe else { return .done(command) }
        guard let result = json["subscribe"], let epoch = text(result["epoch"]) else { return nil }
        return .subscribed(
            ViewerPosition(epoch: epoch, offset: result["offset"]?.unsigned ?? 0),
            isRecovered: result["recovered"]?.boolean ?? false,
            missed: result["publications"]?.elements.compactMap(item) ?? [])
    }

    private static func message(_ data: JSONSlice) -> ViewerReply? {
        let number = data["data"]?["n"]?.unsigned ?? data["text"]?.unsigned
        guard let name = number.map({ "n\($0)" }) ?? text(data["room"]), let id = text(data["id"]),
            let seq = data["seq"]?.unsigned
        else { return nil }
        return .inbox(name: name, id: id, seq: seq)
    }

    private static func item(_ publication: JSONSlice) -> Item? {
        guard let data = publication["data"] else { return nil }
        if let offset = publication["offset"]?.unsigned {
            return data["n"]?.unsigned.map { .event(offset: offset, number: $0) }
        }
        if text(data["type"]) == "stats" { return .stats }
        return text(data["id"]).map { .chat(id: $0) }
    }

    private static func text(_ json: JSONSlice?) -> String? {
        json?.text?.bytes.map { String(decoding: $0, as: UTF8.self) }
    }
}
