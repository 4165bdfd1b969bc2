import EdgeMemory
public import EdgeTypes

/// The pieces that requests are made of, each checked with an answer that says what is wrong.
extension RESPRequests {
    enum Keyword: UInt8, Sendable {
        case amount, count, kind, min, max, opens, closes, limit, slices, seed, durability
        case regions, region, units, hold, price, cursor, state, restock, payment, from, wallet
    }

    static let keywordTable = NameTable<Keyword>([
        ("amount", .amount), ("count", .count), ("kind", .kind), ("min", .min), ("max", .max),
        ("opens", .opens), ("closes", .closes), ("limit", .limit), ("slices", .slices),
        ("seed", .seed), ("durability", .durability), ("regions", .regions),
        ("region", .region), ("units", .units), ("hold", .hold), ("price", .price),
        ("cursor", .cursor), ("state", .state), ("restock", .restock), ("payment", .payment),
        ("from", .from), ("wallet", .wallet),
    ])

    /// Calls `each` with every keyword and where its value lies. No keyword may come twice.
    static func keywords(
        _ bytes: RawSpan, _ arguments: borrowing RESPArguments, from first: Int,
        _ each: (Keyword, Range<Int>) throws(RESPRefusal) -> Void
    ) throws(RESPRefusal) {
        var seen: UInt64 = 0
        var index = first
        while index < arguments.count {
            guard let keyword = keywordTable[bytes, arguments.range(index)],
                index + 1 < arguments.count
            else { throw .syntax }
            let bit: UInt64 = 1 << UInt64(keyword.rawValue)
            guard seen & bit == 0 else { throw .syntax }
            seen |= bit
            try each(keyword, arguments.range(index + 1))
            index += 2
        }
    }

    static func region(
        _ bytes: RawSpan, _ arguments: borrowing RESPArguments, from first: Int
    ) throws(RESPRefusal) -> UInt32 {
        guard first < arguments.count else { return 0 }
        var key: UInt32 = 0
        try keywords(bytes, arguments, from: first) { (keyword, value) throws(RESPRefusal) in
            guard keyword == .region else { throw .syntax }
            key = RegionKey.of(try name(bytes, value))
        }
        return key
    }

    static func wallet(
        _ bytes: RawSpan, _ range: Range<Int>, _ what: String
    ) throws(RESPRefusal) -> WalletName {
        guard let name = bytes.extracting(range).withUnsafeBytes({ WalletName($0) }),
            name.kind != .escrow
        else { throw .argument("\(what) must be \(WalletName.rule)") }
        return name
    }

    static func text(_ bytes: RawSpan, _ range: Range<Int>) -> Text64? {
        bytes.extracting(range).withUnsafeBytes { Text64($0) }
    }

    static func name(_ bytes: RawSpan, _ range: Range<Int>) throws(RESPRefusal) -> Text64 {
        guard let text = text(bytes, range), PoolDraft.isName(text) else {
            throw .argument(
                "\(quoted(bytes, range)) is not an id; ids are 1-64 of A-Z a-z 0-9 . _ : -")
        }
        return text
    }

    static func poolKey(
        _ family: PoolFamily, _ bytes: RawSpan, _ range: Range<Int>
    ) throws(RESPRefusal) -> PoolKey { .of(family, try name(bytes, range)) }

    static func user(_ bytes: RawSpan, _ range: Range<Int>) throws(RESPRefusal) -> UserName {
        guard let user = bytes.extracting(range).withUnsafeBytes({ UserName($0) }) else {
            throw .argument(UserName.rule)
        }
        return user
    }

    /// What looks like an order's id and cannot be one names nothing.
    static func orderID(_ bytes: RawSpan, _ range: Range<Int>) throws(RESPRefusal) -> OrderID {
        let (order, isText) = bytes.extracting(range).withUnsafeBytes { text in
            let isText = text.count == OrderID.textBytes && text.allSatisfy(isLetterOrDigit)
            return (OrderID(text: text), isText)
        }
        if let order { return order }
        let given = quoted(bytes, range)
        guard isText else {
            throw .argument("\(given) is not an order id; an order id is 13 letters and digits")
        }
        throw RESPRefusal(ErrorCode.noOrder.token, "order \(given) does not exist; check the id")
    }

    private static func isLetterOrDigit(_ byte: UInt8) -> Bool {
        (0x30...0x39).contains(byte) || (0x61...0x7a).contains(byte | 0x20)
    }

    /// 1–64 printable ASCII bytes.
    static func printable(
        _ bytes: RawSpan, _ range: Range<Int>, _ what: String
    ) throws(RESPRefusal) -> Text64 {
        guard let text = text(bytes, range), isPrintable(text) else {
            throw .argument("\(what) must be 1-64 printable bytes, not \(quoted(bytes, range))")
        }
        return text
    }

    /// Whether a text may be a payment id: 1–64 bytes from `!` to `~`, and spaces.
    public static func isPrintable(_ text: Text64) -> Bool {
        guard !text.isEmpty else { return false }
        for index in 0..<Int(text.count) {
            let byte = text.byte(index)
            guard byte >= 0x20, byte < 0x7f else { return false }
        }
        return true
    }

    static func requestHash(
        _ bytes: RawSpan, _ range: Range<Int>, _ what: String
    ) throws(RESPRefusal) -> UInt64 {
        let hash = bytes.extracting(range).withUnsafeBytes { RequestID.hash($0) }
        guard let hash else { throw .argument("\(what) must be \(RequestID.rule)") }
        return hash
    }

    /// A refund's request id, as the journal keeps it.
    static func refundID(_ bytes: RawSpan, _ range: Range<Int>) throws(RESPRefusal) -> Text64 {
        _ = try requestHash(bytes, range, "request")
        return bytes.extracting(range).withUnsafeBytes { RequestID.shortened($0) }
    }

    static func word<Value>(
        _ bytes: RawSpan, _ range: Range<Int>, _ table: NameTable<Value>, _ what: String
    ) throws(RESPRefusal) -> Value {
        guard let value = table[bytes, range] else {
            throw .argument("\(what), not \(quoted(bytes, range))")
        }
        return value
    }

    /// 64 hexadecimal digits, as little-endian words of the 32 bytes they spell.
    static func seed(_ bytes: RawSpan, _ range: Range<Int>) throws(RESPRefusal) -> Bits256 {
        guard range.count == 64 else { throw .argument("SEED must be 64 hexadecimal digits") }
        var words: [UInt64] = [0, 0, 0, 0]
        for index in 0..<32 {
            let at = range.lowerBound + 2 * index
            guard let high = RESPDecoder.hexDigit(bytes.byte(at)),
                let low = RESPDecoder.hexDigit(bytes.byte(at + 1))
            else { throw .argument("SEED must be 64 hexadecimal digits") }
            words[index / 8] |= UInt64((high << 4) | low) << (UInt64(index % 8) * 8)
        }
        return Bits256(words[0], words[1], words[2], words[3])
    }
}
