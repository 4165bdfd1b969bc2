import EdgeTypes
import StoreQueries

/// Explains the difference between an account's bills of one day and what its wallets have booked on
/// that day. Amounts are what the merchant has gained, so a payout is negative.
package struct DayTie: Sendable {
    package enum Reason: String, CaseIterable, Sendable {
        /// The provider has taken a payout's or refund's money, and it had not ended at midnight.
        case unconfirmed
        /// A payout or refund of an earlier day's bill has ended, or its money has come back.
        case earlier
        /// The bill and the books have a payment on different days.
        case midnight
        /// The bill's fees and coupons, which are booked on a later day.
        case fees
        /// Those of earlier bills, which were booked on this day.
        case earlierFees = "earlier-fees"
    }

    /// One trade that differs only by time. `fen` is the bill's amount less that of the books.
    package struct Line: Sendable {
        package let reason: Reason
        package let kind: Bill.Kind
        package let id: String
        package let fen: Fen
    }

    /// The most `lines` and `differences` that are kept. The totals have all.
    private static let listed = 200

    package private(set) var billFen: Fen = 0
    package private(set) var booksFen: Fen = 0
    package private(set) var timing: [Reason: Bill.Total] = [:]
    package private(set) var lines: [Line] = []
    /// The lines on which the bills and the books really disagree.
    package private(set) var differences: [BillComparison.Difference] = []
    package private(set) var differenceCount = 0

    package var timingFen: Fen { timing.values.reduce(0) { $0 &+ $1.fen } }
    package var unexplainedFen: Fen { billFen &- booksFen &- timingFen }

    /// - Parameter wallets: the day's sums of the wallet of each of the account's names.
    package init(
        _ bills: [Bill], provider: String, wallets: [DayBalances.Group], in history: StoreHistory
    ) throws {
        var (tie, booked) = (DayTie(), [String: Fen]())
        // A provider's wallet goes below zero by what the merchant gains.
        for wallet in wallets {
            tie.booksFen &+= wallet.paidFen &- wallet.receivedFen
            booked.merge(wallet.byMemo.mapValues { 0 &- $0 }, uniquingKeysWith: &+)
            for kind in ["provider_fee", "coupon"] {
                tie.add(.earlierFees, wallet.movements[kind] ?? 0)
            }
        }
        for bill in bills {
            tie.billFen &+= bill.netFen
            tie.add(.fees, 0 &- bill.feesFen &- bill.couponsFen)
            _ = try BillComparison(
                bill, provider: provider, in: history,
                report: { found in
                    guard !found.isTiming else { return }
                    tie.differenceCount += 1
                    if tie.differences.count < Self.listed { tie.differences.append(found) }
                },
                trace: { trace in
                    // A top-up's memo is the provider's id. That of any other posting is the trade's.
                    let fen = Set([trace.id, trace.trade]).subtracting([""]).reduce(0) {
                        $0 &+ (booked.removeValue(forKey: $1) ?? 0)
                    }
                    tie.add(trace, bookedFen: fen, on: bill)
                })
        }
        self = tie
    }

    private init() {}

    private mutating func add(_ reason: Reason, _ fen: Fen) {
        if fen != 0 { timing[reason, default: Bill.Total()].add(fen) }
    }

    /// What it cannot put down to time stays in `unexplainedFen`.
    private mutating func add(_ trace: BillComparison.Trace, bookedFen: Fen, on bill: Bill) {
        let (sign, isPayment) = (Fen(trace.kind == .payment ? 1 : -1), trace.kind == .payment)
        let billFen = sign * (trace.billFen ?? 0)
        let reason: Reason
        if billFen != 0, bookedFen == 0 {
            let isOfDay = [trace.createdMs, trace.endedMs].allSatisfy(bill.period.contains)
            let hasComeBack = billFen == -sign * trace.fen
            guard !isOfDay || hasComeBack || trace.state == "pending" else { return }
            reason = isPayment ? .midnight : hasComeBack ? .earlier : .unconfirmed
        } else if billFen == 0, bookedFen == sign * trace.fen {
            reason = isPayment ? .midnight : .earlier
        } else {
            return
        }
        add(reason, billFen - bookedFen)
        guard lines.count < Self.listed else { return }
        lines.append(Line(reason: reason, kind: trace.kind, id: trace.id, fen: billFen - bookedFen))
    }
}
