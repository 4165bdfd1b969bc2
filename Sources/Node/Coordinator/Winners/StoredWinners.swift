import EdgeTypes

/// One claim of a rain.
package struct RainWin: Sendable {
    let user: String
    let fen: Fen
    let packet: Int64
    let timeMs: UnixMs
    /// JSON.
    let info: String?
    /// The name of a prize that is not only money.
    let prize: String?

    package init(
        user: String, fen: Fen, packet: Int64, timeMs: UnixMs, info: String?, prize: String?
    ) {
        (self.user, self.fen, self.packet, self.timeMs) = (user, fen, packet, timeMs)
        (self.info, self.prize) = (info, prize)
    }
}

/// What a scan of the store has found of a rain's largest wins.
package struct StoredWinners: Sendable {
    /// The largest first, and of equal ones the earliest; nil while stored claims are left to read.
    package var wins: [RainWin]?
    /// The rain's slices and claims that the store has.
    package var slices = 0
    package var claims: Int64 = 0
    /// True if an export has taken some or all of the rain's claims.
    package var isExported = false
    /// The store's own note of where the next scan continues.
    package var position: (any Sendable)?

    package init() {}
}

/// The parts of `RAIN.INFO` that concern winners.
package struct WinnerTotals: Sendable {
    package private(set) var granted: Int64 = 0
    package private(set) var slices: Int64 = 0
    package private(set) var createdMs: UnixMs = 0
    package private(set) var tiers: String?
    /// The rain's `REQUIRE` and `ROOM`.
    private(set) var readers = Eligibility()

    init(_ info: Value) {
        guard case .map(let fields) = info else { return }
        for field in fields {
            switch (field.key, field.value) {
            case ("granted", .integer(let number)): granted = number
            case ("slices", .integer(let number)): slices = number
            case ("created", .integer(let number)): createdMs = number
            case ("tiers", .text(let text)): tiers = text
            case ("require", .text(let tag)): readers.tag = tag
            case ("room", .text(let room)): readers.room = room
            default: break
            }
        }
    }
}
