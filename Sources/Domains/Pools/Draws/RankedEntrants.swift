import EdgeMachine
import EdgeTypes

/// A user who may win in a round, with what the win needs.
public struct Entrant: Sendable {
    /// Derived from the user, and not stored.
    var rank: UInt64 = 0
    /// The user's number in the pool.
    public var user: UserID
    /// Of the user's first request in the round.
    public var requestHash: UInt64
    /// The sequence of the entry's record, which names its row in the store; 0 with a `position`.
    var sequence: UInt64 = 0
    /// The entry's place in its slice's round; nil unless the draw keeps every entry.
    public internal(set) var position: Int?
    /// The end of a ban from the pool's `ROOM` that came after the entry; 0 without one.
    var bannedUntilMs: UnixMs = 0
    /// See `Request.walletRegion`.
    var walletRegion: UInt32
    /// Empty for a numeric user.
    var text: [UInt8]

    init(user: UserID, text: UserText?, requestHash: UInt64, walletRegion: UInt32) {
        (self.user, self.requestHash, self.walletRegion) = (user, requestHash, walletRegion)
        self.text = text?.withBytes { Array($0) } ?? []
    }

    var userText: UserText? { text.isEmpty ? nil : text.withUnsafeBytes { UserText($0) } }
    public var name: UserName { userText.map(UserName.text) ?? .number(user) }

    /// Marks a stored `position`, which takes the place of `sequence`.
    private static let positionFlag: UInt64 = 1 << 63

    var encodedBytes: Int { 42 + text.count }

    func write(to fields: inout FieldWriter) {
        let place = position.map { UInt64($0) | Self.positionFlag } ?? sequence
        for bits in [user, requestHash, place, UInt64(walletRegion)] { fields.put(bits: bits) }
        fields.put(bannedUntilMs)
        fields.put(blob: text)
    }

    init(reading reader: inout FieldReader) {
        (user, requestHash, sequence) = (reader.bits(), reader.bits(), reader.bits())
        if sequence >= Self.positionFlag {
            (position, sequence) = (Int(sequence - Self.positionFlag), 0)
        }
        walletRegion = UInt32(reader.integer(in: 0...Int64(UInt32.max)))
        bannedUntilMs = reader.integer(in: 0...Int64.max)
        text = reader.blob()
        if !text.isEmpty, userText == nil { reader.fail() }
    }
}

/// The best entrants of a round, sorted by rank.
///
/// They lie in small copy-on-write pages, so that no operation moves more than a page or the list of
/// pages, and a snapshot shares them. The worst comes first: a draw takes the best from the end.
struct RankedEntrants: Sendable {
    private static let pageSize = 128

    /// No page is empty.
    private(set) var pages: [[Entrant]] = []
    private(set) var count = 0
    private(set) var encodedBytes = 0

    var best: Entrant? { pages.last?.last }
    var worstRank: UInt64? { pages.first?.first?.rank }

    /// O(log entrants).
    func contains(rank: UInt64, user: UserID) -> Bool { find(rank, user) != nil }

    /// It does nothing if the user is not among the entrants.
    mutating func ban(rank: UInt64, user: UserID, untilMs: UnixMs) {
        if let (page, index) = find(rank, user) { pages[page][index].bannedUntilMs = untilMs }
    }

    /// - Precondition: the user is not among the entrants.
    mutating func insert(_ entrant: Entrant) {
        count += 1
        encodedBytes += entrant.encodedBytes
        guard let (page, index) = place(entrant.rank, entrant.user) else {
            return pages.append([entrant])
        }
        pages[page].insert(entrant, at: index)
        guard pages[page].count == Self.pageSize else { return }
        let half = Self.pageSize / 2
        pages.insert(Array(pages[page][half...]), at: page + 1)
        pages[page].removeLast(half)
    }

    /// - Precondition: there is an entrant.
    mutating func removeBest() {
        encodedBytes -= pages[pages.count - 1].removeLast().encodedBytes
        count -= 1
        if pages[pages.count - 1].isEmpty { pages.removeLast() }
    }

    /// - Precondition: there is an entrant.
    mutating func removeWorst() {
        encodedBytes -= pages[0].removeFirst().encodedBytes
        count -= 1
        if pages[0].isEmpty { pages.removeFirst() }
    }

    private func find(_ rank: UInt64, _ user: UserID) -> (page: Int, index: Int)? {
        guard let (page, index) = place(rank, user), index < pages[page].count,
            pages[page][index].rank == rank, pages[page][index].user == user
        else { return nil }
        return (page, index)
    }

    /// Where an entrant is or belongs; nil if there are no pages.
    private func place(_ rank: UInt64, _ user: UserID) -> (page: Int, index: Int)? {
        guard !pages.isEmpty else { return nil }
        func isWorse(_ page: Int, _ index: Int) -> Bool {
            let other = pages[page][index].rank
            return other > rank || (other == rank && pages[page][index].user > user)
        }
        var (page, lastPage) = (0, pages.count - 1)
        while page < lastPage {
            let middle = (page + lastPage) >> 1
            if isWorse(middle, pages[middle].count - 1) {
                page = middle + 1
            } else {
                lastPage = middle
            }
        }
        var (low, high) = (0, pages[page].count)
        while low < high {
            let middle = (low + high) >> 1
            if isWorse(page, middle) { low = middle + 1 } else { high = middle }
        }
        return (page, low)
    }
}
