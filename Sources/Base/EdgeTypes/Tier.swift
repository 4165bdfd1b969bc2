/// Fixed prizes of one amount, which are part of a rain's total and count.
public struct Tier: Hashable, Sendable {
    public static let mostTiers = 16
    public static let mostPrizes: Int64 = 10_000

    public var count: Int64
    public var fen: Fen
    /// The name of a prize that is not money, such as a coupon; empty if there is none.
    public var prize: String

    public init(count: Int64, fen: Fen, prize: String = "") {
        self.prize = prize
        self.count = count
        self.fen = fen
    }

    /// A name is words with single spaces between them, so that `TIERS` reads it back unchanged.
    fileprivate var hasValidName: Bool {
        let words = prize.utf8.split(separator: 0x20, omittingEmptySubsequences: false)
        return prize.isEmpty
            || (prize.utf8.count <= Text64.capacity
                && words.allSatisfy {
                    !$0.isEmpty && Eligibility.isTag(String(decoding: $0, as: UTF8.self))
                })
    }
}

extension [Tier] {
    /// The tiers in the syntax of `TIERS`, such as `1x202500,100x8800`.
    public var spelled: String {
        map { "\($0.count)x\($0.fen)" + ($0.prize.isEmpty ? "" : "=" + $0.prize) }
            .joined(separator: ",")
    }

    public var hasNamedPrizes: Bool { contains { !$0.prize.isEmpty } }

    /// Why a rain cannot hold these prizes; nil if it can.
    public func problem(packets: Int64, totalFen: Fen) -> PoolProblem? {
        guard count <= Tier.mostTiers, allSatisfy({ (1...Tier.mostPrizes).contains($0.count) }),
            prizeCount <= Tier.mostPrizes
        else {
            return PoolProblem(
                .tiers, .outOfRange, least: 1,
                most: count > Tier.mostTiers ? Int64(Tier.mostTiers) : Tier.mostPrizes,
                "TIERS takes up to \(Tier.mostTiers) tiers, and \(Tier.mostPrizes) prizes in all")
        }
        guard prizeCount <= packets else {
            return PoolProblem(
                .tiers, .aboveCount, most: packets,
                "TIERS has \(prizeCount) prizes, but COUNT is only \(packets)")
        }
        var leftFen = totalFen
        for tier in self {
            guard tier.hasValidName else {
                return PoolProblem(
                    .tiers, .malformed,
                    "a prize's name in TIERS has 1-64 bytes of UTF-8 without commas")
            }
            let isWorthless = tier.fen < (tier.prize.isEmpty ? 1 : 0)
            guard !isWorthless, tier.fen <= leftFen / tier.count else {
                return PoolProblem(
                    .tiers, isWorthless ? .malformed : .aboveAmount, most: totalFen,
                    "the prizes of TIERS must be at least 1 fen each, and fit AMOUNT of \(totalFen) fen"
                )
            }
            leftFen -= tier.fen * tier.count
        }
        guard (leftFen == 0) == (prizeCount == packets) else {
            return PoolProblem(
                .tiers, .remainder,
                "TIERS leaves \(leftFen) fen for \(packets - prizeCount) other packets")
        }
        return nil
    }

    public var prizeCount: Int64 { reduce(0) { $0 + $1.count } }

    /// - Precondition: `problem` returned nil.
    public var prizeFen: Fen { reduce(0) { $0 + $1.count * $1.fen } }
}
