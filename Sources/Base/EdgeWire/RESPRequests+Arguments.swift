import EdgeMemory
public import EdgeTypes
import Quantities

/// The arguments of a grab and a reserve, which other commands of pools have too.
extension RESPRequests {
    /// Reads `[REGION r]` at the end of a command; 0 if it is left out.
    static func region(
        _ bytes: RawSpan, _ arguments: borrowing RESPArguments, from first: Int
    ) throws(RESPRefusal) -> UInt32 {
        guard first < arguments.count else { return 0 }
        guard first + 1 < arguments.count, NameKey(bytes, arguments.range(first)) == regionKeyword
        else { throw .syntax }
        let key = RegionKey.of(try name(bytes, arguments.range(first + 1)))
        guard first + 2 == arguments.count else { throw .syntax }
        return key
    }

    /// True if one of a grab's keywords is `TAGS`.
    static func namesTags(_ bytes: RawSpan, _ arguments: borrowing RESPArguments) -> Bool {
        for index in stride(from: arguments.count - 2, through: 3, by: -2)
        where arguments.length(index) == 4 && NameKey(bytes, arguments.range(index)) == tagsKeyword
        {
            return true
        }
        return false
    }

    /// Reads a grab's `[REGION r] [WALLET_REGION r] [TAGS a,b]`, in any order.
    static func readGrabOptions(
        _ bytes: RawSpan, _ arguments: borrowing RESPArguments, from first: Int,
        into request: inout Request
    ) throws(RESPRefusal) -> UserTags? {
        var given: UserTags?
        for index in stride(from: first, to: arguments.count, by: 2) {
            guard index + 1 < arguments.count else { throw .syntax }
            let (keyword, value) = (
                NameKey(bytes, arguments.range(index)), arguments.range(index + 1)
            )
            if keyword == regionKeyword, request.region == 0 {
                request.region = RegionKey.of(try name(bytes, value))
            } else if keyword == walletRegionKeyword, request.walletRegion == 0 {
                request.walletRegion = RegionKey.of(try name(bytes, value))
            } else if keyword == tagsKeyword, given == nil {
                given = try tags(bytes, value)
            } else {
                throw .syntax
            }
        }
        return given
    }

    /// Reads a reserve's `[REGION r] [NOTE text] [PRICE fen] [TAGS a,b]`, in any order.
    static func readOptions(
        _ bytes: RawSpan, _ arguments: borrowing RESPArguments, from first: Int,
        into request: inout Request
    ) throws(RESPRefusal) -> ReserveOptions? {
        var (noteRange, priceFen): (Range<Int>?, Fen?) = (nil, nil)
        var given: UserTags?
        for index in stride(from: first, to: arguments.count, by: 2) {
            guard index + 1 < arguments.count else { throw .syntax }
            let keyword = NameKey(bytes, arguments.range(index))
            if keyword == regionKeyword, request.region == 0 {
                request.region = RegionKey.of(try name(bytes, arguments.range(index + 1)))
            } else if keyword == noteKeyword, noteRange == nil {
                noteRange = arguments.range(index + 1)
            } else if keyword == priceKeyword, priceFen == nil {
                priceFen = try fen(bytes, arguments.range(index + 1), least: 0, "PRICE")
            } else if keyword == tagsKeyword, given == nil {
                given = try tags(bytes, arguments.range(index + 1))
            } else {
                throw .syntax
            }
        }
        return ReserveOptions(
            note: try note(bytes, noteRange ?? 0..<0), priceFen: priceFen, tags: given)
    }

    public static func tags(_ bytes: RawSpan, _ range: Range<Int>) throws(RESPRefusal) -> UserTags {
        try bytes.extracting(range).withUnsafeBytes { (text) throws(RESPRefusal) in
            try UserTags(list: text)
        }
    }

    /// An empty note is none.
    public static func note(_ bytes: RawSpan, _ range: Range<Int>) throws(RESPRefusal) -> OrderNote?
    {
        let note = bytes.extracting(range).withUnsafeBytes { OrderNote($0) }
        guard note != nil || range.isEmpty else {
            throw .argument("NOTE must be \(OrderNote.rule); it has \(range.count) bytes")
        }
        return note
    }

    /// An amount of money. Plain digits within the bounds are read without allocating.
    public static func fen(
        _ bytes: RawSpan, _ range: Range<Int>, least: Fen, _ label: @autoclosure () -> String
    ) throws(RESPRefusal) -> Fen {
        let bounds = least...Limits.amountFen
        if let value = RESPNumber.signed(bytes, range), bounds.contains(value) { return value }
        let text = bytes.extracting(range).withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
        do { return try Money.fen(text, in: bounds) } catch {
            throw .argument("\(label()): \(error)")
        }
    }

    private static let priceKeyword = NameKey("price")
    private static let tagsKeyword = NameKey("tags")
    private static let noteKeyword = NameKey("note")
    private static let regionKeyword = NameKey("region")
    private static let walletRegionKeyword = NameKey("wallet_region")

    /// Nil if the word exceeds 64 bytes.
    public static func text(_ bytes: RawSpan, _ range: Range<Int>) -> Text64? {
        bytes.extracting(range).withUnsafeBytes { Text64($0) }
    }

    /// The id of a pool or a region.
    public static func name(_ bytes: RawSpan, _ range: Range<Int>) throws(RESPRefusal) -> Text64 {
        guard let text = text(bytes, range), PoolDraft.isID(text) else {
            throw .argument(
                "\(quoted(bytes, range)) is not an id; ids are 1-64 of A-Z a-z 0-9 . _ : -")
        }
        return text
    }

    public static func user(_ bytes: RawSpan, _ range: Range<Int>) throws(RESPRefusal) -> UserName {
        let word = bytes.extracting(range)
        guard let user = word.withUnsafeBytes({ UserName($0) }) else {
            throw .argument(UserName.rule)
        }
        if let problem = word.withUnsafeBytes({ UserName.paddingProblem($0) }) {
            throw .argument(problem)
        }
        return user
    }

    public static func requestHash(
        _ bytes: RawSpan, _ range: Range<Int>
    ) throws(RESPRefusal) -> UInt64 {
        let hash = bytes.extracting(range).withUnsafeBytes { RequestID.hash($0) }
        guard let hash else { throw .argument("request must be \(RequestID.rule)") }
        return hash
    }

    /// A count. Plain digits within the bounds are read without allocating.
    ///
    /// - Parameter label: names the argument in the error.
    public static func integer(
        _ bytes: RawSpan, _ range: Range<Int>, _ bounds: ClosedRange<Int64>,
        _ label: @autoclosure () -> String
    ) throws(RESPRefusal) -> Int64 {
        if let value = RESPNumber.signed(bytes, range), bounds.contains(value) { return value }
        let text = bytes.extracting(range).withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
        do {
            return try Counts.read(text, in: bounds)
        } catch {
            throw .argument("\(label()): \(error)")
        }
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

    /// An argument as an error message shows it: in quotes, and cut after 80 bytes.
    public static func quoted(_ bytes: RawSpan, _ range: Range<Int>) -> String {
        let shown = range.prefix(80)
        let text = bytes.extracting(shown).withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
        return shown.count < range.count ? "'\(text)...'" : "'\(text)'"
    }
}
