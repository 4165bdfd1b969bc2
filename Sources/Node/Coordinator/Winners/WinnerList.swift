import EdgeTypes

/// A rain's largest wins, as its home sends them to other event loops and nodes.
struct WinnerList {
    /// As in the reply to `RAIN.TOP`.
    var wins: [Value]
    /// False if the store still lacks some wins that were granted before the query.
    let isCurrent: Bool
    /// The viewers who may read it.
    private(set) var readers = Eligibility()

    init(_ wins: [RainWin], isCurrent: Bool, readers: Eligibility) {
        self.readers = readers
        self.wins = wins.map(Self.value)
        self.isCurrent = isCurrent
    }

    /// Nil for an error.
    init?(_ answer: CoreAnswer) {
        guard case .body(.array(let parts)) = answer, parts.count >= 2,
            case .array(let wins) = parts[0]
        else { return nil }
        self.wins = wins
        isCurrent = parts[1] == .integer(1)
        if parts.count >= 4, case .text(let tag) = parts[2], case .text(let room) = parts[3] {
            readers = Eligibility(tag: tag, room: room)
        }
    }

    var answer: CoreAnswer {
        let rules: [Value] = readers.isRestricted ? [.text(readers.tag), .text(readers.room)] : []
        return .body(.array([.array(wins), .integer(isCurrent ? 1 : 0)] + rules))
    }

    var decoded: [RainWin] { wins.compactMap(Self.win) }

    private static func value(of win: RainWin) -> Value {
        let fields: [Value.Field] = [
            .init("user", .text(win.user)), .init("amount", .integer(win.fen)),
            .init("packet", .integer(win.packet)),
            .init("at", .integer(win.timeMs)), .init("info", win.info.map(Value.text) ?? .null),
        ]
        return .map(fields + (win.prize.map { [.init("prize", .text($0))] } ?? []))
    }

    private static func win(_ value: Value) -> RainWin? {
        guard case .map(let fields) = value else { return nil }
        func field(_ key: String) -> Value? { fields.first { $0.key == key }?.value }
        guard case .text(let user) = field("user"), case .integer(let fen) = field("amount"),
            case .integer(let packet) = field("packet"), case .integer(let timeMs) = field("at")
        else { return nil }
        func text(_ key: String) -> String? {
            if case .text(let text) = field(key) { text } else { nil }
        }
        return RainWin(
            user: user, fen: fen, packet: packet, timeMs: timeMs, info: text("info"),
            prize: text("prize"))
    }
}
