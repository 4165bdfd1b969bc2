import Hummingbird

/// Logs what operators do with money, and stops what exceeds their daily limit unless a second
/// operator has approved it.
///
/// Call it in the transaction of the action, so that one that fails uses nothing up.
struct OperatorLimits: Sendable {
    private static let setting = "OPERATOR_DAILY_FEN"

    /// The most that one operator moves alone in any 24 hours; nil if there is no limit.
    let dailyFen: Int64?
    private let clock: MarketClock

    init(_ settings: Settings, clock: MarketClock) throws {
        let isOn = try settings.flag("OPERATOR_LIMITS", default: true)
        guard try isOn || settings.text(Self.setting) == nil else {
            throw SettingError(
                Self.setting, "needs \(Settings.prefix)OPERATOR_LIMITS=true")
        }
        let fen = try settings.integer(Self.setting, default: 1_000_000, in: 0...1_000_000_000_000)
        (dailyFen, self.clock) = (isOn ? fen : nil, clock)
    }

    /// What an operator has moved alone in the last 24 hours.
    func usedFen(by id: Int64, in db: any Connection) throws -> Int64 {
        try db.integer(
            """
            SELECT SUM(fen) FROM market_operator_actions
            WHERE operator_id = \(id) AND changed_ms > \(clock.nowMs - MarketClock.dayMs)
              AND state = 'done' AND decider_id IS NULL
            """)
    }

    /// Counts the refund of a dispute. One that waits for a return and is then decided again counts
    /// only once.
    func admit(
        refund fen: Int64, of order: Order, by user: Account, verdict: String, in db: any Connection
    )
        throws
    {
        let round = order.dispute?.round ?? 0
        let countedFen = try db.integer(
            """
            SELECT MAX(fen) FROM market_operator_actions
            WHERE subject_id = \(order.id) AND kind = 'refund' AND state = 'done'
              AND dispute_round = \(round)
            """)
        guard fen > countedFen else { return }
        try admit(.refund, order.id, fen: fen, round: round, reason: verdict, by: user, in: db)
    }

    /// Counts all that an order has left, unless the user is the party who gives it up.
    func admit(
        _ kind: OperatorAction.Kind, of order: Order, by user: Account, in db: any Connection
    )
        throws
    {
        precondition(kind == .cancellation || kind == .completion)
        guard order.state == .paid || order.state == .unconfirmed, order.refundable > 0,
            user.id != (kind == .cancellation ? order.seller : order.buyer)
        else { return }
        try admit(kind, order.id, fen: order.refundable, by: user, in: db)
    }

    /// An appointment always needs an approval, or one person could make their own approver.
    func admit(appointing account: Int64, by user: Account, in db: any Connection) throws {
        try admit(.appointment, account, fen: 0, by: user, in: db)
    }

    /// No daily limit can bound what a larger share of a gift will cost.
    func admit(share basisPoints: Int, by user: Account, in db: any Connection) throws {
        try admit(.share, Int64(basisPoints), fen: 0, by: user, in: db)
    }

    private func admit(
        _ kind: OperatorAction.Kind, _ subject: Int64, fen: Int64, round: Int64? = nil,
        reason: String = "", by user: Account, in db: any Connection
    ) throws {
        try OperatorAction.migration.lockTables(in: db)
        let nowMs = clock.nowMs
        let approval = try db.integer(
            """
            SELECT MIN(id) FROM market_operator_actions
            WHERE operator_id = \(user.id) AND kind = \(kind) AND subject_id = \(subject)
              AND fen >= \(fen) AND \(OperatorAction.State.approved.condition(nowMs: nowMs))
            """)
        if approval > 0 {
            try db.execute(
                """
                UPDATE market_operator_actions
                SET state = 'done', fen = \(fen), dispute_round = \(round), changed_ms = \(nowMs)
                WHERE id = \(approval)
                """)
            return
        }
        try check(kind, fen: fen, by: user, in: db)
        try db.execute(
            """
            INSERT INTO market_operator_actions (operator_id, kind, subject_id, dispute_round, fen,
              state, reason, created_ms, changed_ms)
            VALUES (\(user.id), \(kind), \(subject), \(round), \(fen), 'done', \(reason), \(nowMs),
              \(nowMs))
            """)
    }

    private func check(
        _ kind: OperatorAction.Kind, fen: Int64, by user: Account, in db: any Connection
    ) throws {
        guard let dailyFen else { return }
        let leftFen = try max(0, dailyFen - usedFen(by: user.id, in: db))
        guard !kind.isAboutOrder || fen > leftFen else { return }
        let what =
            switch kind {
            case .appointment: "a new operator needs a second operator's approval"
            case .share: "a larger share of a gift needs a second operator's approval"
            case .refund, .cancellation, .completion:
                "\(fen) fen exceed the \(leftFen) fen that are left of your daily limit"
            }
        throw Problem(.forbidden, "over-limit", "\(what); ask for an approval, and then try again")
    }
}
