/// What a user needs to win from a pool. For a back end's request, the tags are those that it gives
/// (`PoolDefinition.needsTags`), and the room does not apply.
public struct Eligibility: Hashable, Sendable {
    /// A tag that the user's token must have; empty if none is needed.
    public var tag: String
    /// A room that the connection must be subscribed to; empty if none is needed.
    public var room: String
    /// A user whose token has this tag cannot win; empty if no tag is excluded.
    public var excludedTag = ""

    public init(tag: String = "", room: String = "") {
        self.tag = tag
        self.room = room
    }

    public var namesTag: Bool { !tag.isEmpty || !excludedTag.isEmpty }
    public var isRestricted: Bool { namesTag || !room.isEmpty }

    /// True for at most 64 bytes of UTF-8 without spaces, commas or control characters.
    public static func isTag(_ text: String) -> Bool {
        text.utf8.count <= Text64.capacity
            && text.utf8.allSatisfy { $0 > 0x20 && $0 != 0x2c && $0 != 0x7f }
            && !text.unicodeScalars.contains("\u{fffd}")
    }
}

extension Request {
    /// For a grab or a reserve: whether the user may win; nil if that is not decided yet.
    @inlinable public var mayWin: Bool? {
        get { verdictBits == 0 ? nil : verdictBits == 1 }
        set { verdictBits = newValue.map { $0 ? 1 : 2 } ?? 0 }
    }

    /// True if `mayWin` is false only because of `EXCLUDE`, which a draw does not reveal.
    @inlinable public var isExcluded: Bool { verdictBits == 3 }

    @inlinable public mutating func exclude() { verdictBits = 3 }

    /// Decides `mayWin` by a pool's `REQUIRE` and `EXCLUDE`.
    @inlinable
    public mutating func judge(by needed: Eligibility, hasTag: (String) -> Bool) {
        mayWin = needed.tag.isEmpty || hasTag(needed.tag)
        if mayWin == true, !needed.excludedTag.isEmpty, hasTag(needed.excludedTag) { exclude() }
    }

    /// These requests have no amount, so the complement of `amountFen` holds the verdict in its two
    /// lowest bits, and `deadline` in the others.
    @inlinable var verdictBits: Int64 {
        get { amountFen < 0 ? ~amountFen & 3 : 0 }
        set { amountFen = ~((deadline.ms << 2) | newValue) }
    }

    /// For a grab, a reserve, or the creation of a viewer's rain.
    @inlinable public var deadline: CallDeadline {
        get { CallDeadline(ms: amountFen < 0 ? ~amountFen >> 2 : 0) }
        set { amountFen = ~((newValue.ms << 2) | verdictBits) }
    }
}
