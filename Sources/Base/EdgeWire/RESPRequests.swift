public import EdgeMemory
public import EdgeTypes

/// What a command of pools asks for, once its arguments are understood.
public enum RESPRequest: Sendable {
    case request(Request)
    case payload(Request, Payload)
    /// The caller draws the seed, then sends the definition.
    case create(Request, PoolDraft)
    case refused(RESPRefusal)

    /// The request of a user: a number goes into it, a text beside it.
    public init(_ request: Request, of user: UserName) {
        var request = request
        switch user {
        case .number(let number):
            request.user = number
            self = .request(request)
        case .text(let text): self = .payload(request, .user(text, nil))
        }
    }
}

/// A command that is understood well enough to say what is wrong with it: `code text`.
public struct RESPRefusal: Error, Hashable, Sendable {
    public var code: String
    public var text: String

    public init(_ code: String, _ text: String) {
        self.code = code
        self.text = text
    }

    public static func argument(_ text: String) -> RESPRefusal { RESPRefusal("BADARG", text) }

    public static func wrongCount(of command: String) -> RESPRefusal {
        RESPRefusal("ERR", "wrong number of arguments for '\(command)' command")
    }

    /// The listener replaces it with a text that names the keyword: see `CommandSpec.syntaxError`.
    public static let syntax = RESPRefusal("ERR", "syntax error")
}

/// The parsers of a grab and a reserve, which are written by hand for speed. All other commands of
/// pools are read by their declarations: see `PoolCommand`.
public enum RESPRequests {
    /// Whether the first argument spells RAIN.GRAB in any case.
    @inlinable @inline(__always)
    public static func isGrab(_ bytes: RawSpan, _ arguments: borrowing RESPArguments) -> Bool {
        guard arguments.length(0) == 9 else { return false }
        let start = arguments.start(0)
        // SAFETY: the load is checked against the span's bounds; any bits are a UInt64.
        let word = bytes.unsafeLoadUnaligned(fromByteOffset: start, as: UInt64.self)
        // "rain.gra" and "b"; the dot must be one before the case bit is set.
        return UInt64(littleEndian: word) | 0x2020_2020_2020_2020 == 0x6172_672e_6e69_6172
            && bytes.byte(start &+ 4) == UInt8(ascii: ".")
            && bytes.byte(start &+ 8) | 0x20 == UInt8(ascii: "b")
    }

    /// A grab's plain form, `RAIN.GRAB id user`, without an enum in between.
    ///
    /// - Returns: nil where it is anything else: `grab` then reads it, or says what is wrong.
    @inlinable
    public static func plainGrab(
        _ bytes: RawSpan, _ arguments: borrowing RESPArguments, ticket: Ticket
    ) -> Request? {
        guard arguments.count == 3, isGrab(bytes, arguments) else { return nil }
        let name = arguments.range(1)
        guard name.count >= 1, name.count <= Limits.textBytes else { return nil }
        guard let user = RESPNumber.unsigned(bytes, arguments.range(2)),
            bytes.byte(arguments.start(2)) != UInt8(ascii: "0") || arguments.length(2) == 1
        else { return nil }
        let pool = bytes.extracting(name).withUnsafeBytes {
            PoolKey.of(.rain, bytes: $0)
        }
        return Request(ticket: ticket, operation: .grab, pool: pool, user: user)
    }

    /// Appends a text user's grab in its plain form to the batch. Allocates nothing when warm.
    ///
    /// - Returns: false if the command is anything else; the batch is then unchanged.
    @inlinable
    public static func plainTextGrab(
        _ bytes: RawSpan, _ arguments: borrowing RESPArguments, ticket: Ticket,
        into batch: inout RequestBatch
    ) -> Bool {
        guard arguments.count == 3, isGrab(bytes, arguments) else { return false }
        let name = arguments.range(1)
        guard name.count >= 1, name.count <= Limits.textBytes else { return false }
        let pool = bytes.extracting(name).withUnsafeBytes { PoolKey.of(.rain, bytes: $0) }
        return bytes.extracting(arguments.range(2)).withUnsafeBytes { user in
            guard let text = UserText(user) else { return false }
            batch.append(Request(ticket: ticket, operation: .grab, pool: pool), user: text)
            return true
        }
    }

    /// Appends a grab with `TAGS`, in any form, to the batch. Allocates nothing when warm.
    ///
    /// - Returns: false if the command is anything else, or is wrong; the batch is then unchanged.
    public static func taggedGrab(
        _ bytes: RawSpan, _ arguments: borrowing RESPArguments, ticket: Ticket,
        into batch: inout RequestBatch
    ) -> Bool {
        guard arguments.count >= 5, isGrab(bytes, arguments), namesTags(bytes, arguments),
            let grab = try? readGrab(bytes, arguments, ticket: ticket)
        else { return false }
        batch.append(grab: grab.request, user: grab.user.text, tags: grab.tags)
        return true
    }

    /// Whose shard is asked for: `SHARDS id user [REGION r]`, a rain's or a SKU's id.
    public static func whose(
        _ bytes: RawSpan, _ arguments: borrowing RESPArguments
    ) throws(RESPRefusal) -> (pool: Text64, user: UserName, region: UInt32) {
        guard arguments.count > 2 else { throw .syntax }
        return (
            try name(bytes, arguments.range(1)), try user(bytes, arguments.range(2)),
            try region(bytes, arguments, from: 3)
        )
    }

    /// Any form of `RAIN.GRAB`. The caller has checked the number of arguments.
    public static func grab(
        _ bytes: RawSpan, _ arguments: borrowing RESPArguments, ticket: Ticket
    ) throws(RESPRefusal) -> RESPRequest {
        let (request, user, tags) = try readGrab(bytes, arguments, ticket: ticket)
        guard let options = ReserveOptions(tags: tags) else {
            return RESPRequest(request, of: user)
        }
        return .payload(request, .options(options, user.text, nil))
    }

    private static func readGrab(
        _ bytes: RawSpan, _ arguments: borrowing RESPArguments, ticket: Ticket
    ) throws(RESPRefusal) -> (request: Request, user: UserName, tags: UserTags?) {
        var request = Request(ticket: ticket, operation: .grab)
        request.pool = .of(.rain, try name(bytes, arguments.range(1)))
        let user = try user(bytes, arguments.range(2))
        if case .number(let number) = user { request.user = number }
        var next = 3
        // An even rest means that all of it is keywords and their values.
        if (arguments.count - next) % 2 == 1 {
            request.requestHash = try requestHash(bytes, arguments.range(next))
            next += 1
        }
        let tags = try readGrabOptions(bytes, arguments, from: next, into: &request)
        return (request, user, tags)
    }

    /// `STOCK.RESERVE`. The caller has checked the number of arguments.
    public static func reserve(
        _ bytes: RawSpan, _ arguments: borrowing RESPArguments, ticket: Ticket
    ) throws(RESPRefusal) -> RESPRequest {
        var request = Request(ticket: ticket, operation: .reserve, family: .stock)
        request.pool = .of(.stock, try name(bytes, arguments.range(1)))
        let user = try user(bytes, arguments.range(2))
        request.quantity = try integer(
            bytes, arguments.range(3), 1...Int64(Limits.unitsPerOrder), "qty")
        request.requestHash = try requestHash(bytes, arguments.range(4))
        guard arguments.count > 5,
            let options = try readOptions(bytes, arguments, from: 5, into: &request)
        else { return RESPRequest(request, of: user) }
        if case .number(let number) = user { request.user = number }
        return .payload(request, .options(options, user.text, nil))
    }
}
