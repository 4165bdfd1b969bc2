import Cashier
import EdgeMachine
import EdgeTypes
import Procedures
import Wallets

/// The provider's limits of calls and of money, and a crowd of winners whose payouts run into them.
///
/// The provider replies to each call about the crowd, if only with 429. So none of these payouts may
/// become stuck, and none may fail because the account was empty.
final class SimulatedLimits {
    static let published: [CallLane: CallLimit] = [
        .refund: CallLimit(callsPerSecond: 30, failuresPerSecond: 12),
        .payout: CallLimit(callsPerSecond: payoutsPerSecond),
        .payoutQuery: CallLimit(callsPerSecond: 12),
    ]
    static let crowdAccount = "winner"
    private static let payoutsPerSecond = 6
    private static let emptyReason = "NOT_ENOUGH"

    private unowned let clients: WalletWorkload
    private var driver: DomainDriver { clients.driver }
    private var defect: WalletDefect? { driver.world.walletDefect }
    private var nowMs: UInt64 { driver.nowNs / 1_000_000 }
    /// Above 1 if the merchant's other programs use a part of each limit.
    private let sharers: Int
    private var acceptedMs: [CallLane: [UInt64]] = [:]
    private var emptyMs: Range<UInt64> = 0..<0
    private var crowdMs: UInt64 = 0
    private var crowdStarts = 0
    /// The payout that `WalletDefect.throttleAsSilence` has hit.
    private var silenced: String?

    init(_ clients: WalletWorkload) {
        self.clients = clients
        sharers = clients.pick([1, 3])
        guard driver.below(2) == 0 else { return }
        clients.later(ms: 1_000 + driver.below(10_000)) { [unowned self] in withdraw() }
    }

    /// The reply to a call that a limit stops; nil if the provider takes it.
    func rejection(of call: ProviderCall, _ trade: Trade, isNew: Bool) -> CoreAnswer? {
        let (lane, nowMs) = (CallLane(call, trade.kind), nowMs)
        if lane == .payout, trade.account == Self.crowdAccount { checkPace() }
        if trade.id == silenced { return .error(.unknown, "429") }
        guard let limit = Self.published[lane] else { return nil }
        let recent = acceptedMs[lane, default: []].filter { nowMs - $0 < 1_000 }
        guard recent.count < limit.callsPerSecond / sharers else {
            if defect == .throttleAsSilence, trade.account == Self.crowdAccount, silenced == nil {
                silenced = trade.id
            }
            return .error(trade.id == silenced ? .unknown : ProviderResult.busyError, "429")
        }
        acceptedMs[lane] = recent + [nowMs]
        guard lane == .payout, isNew, emptyMs.contains(nowMs) else { return nil }
        var result = ProviderResult(.absent, reason: Self.emptyReason)
        result.blame = defect == .unfundedPayoutFails ? .trade : .funds
        return result.answer
    }

    /// Each node has a turn ready at first, and another after a restart.
    private func checkPace() {
        crowdStarts += 1
        let passedMs = Int(nowMs - crowdMs)
        if crowdStarts > 2 * driver.world.nodes.count + Self.payoutsPerSecond * passedMs / 1_000 {
            clients.fail("\(crowdStarts) payouts were sent within \(passedMs) ms")
        }
    }

    private func withdraw() {
        crowdMs = nowMs
        if driver.below(2) == 0 { emptyMs = (nowMs + 500)..<(nowMs + 500 + driver.below(12_000)) }
        for _ in 0..<24 {
            let fen = clients.nextAmount() + 1
            let words = [
                "payout.create", SimulatedProvider.name, "win-\(fen)", "\(fen)", "wallet",
                clients.pick(clients.userWallets), "account", Self.crowdAccount,
            ]
            driver.provider?.pausedPayouts?.insert(fen)
            clients.insist(words, finalErrors: [.insufficient, .badArgument, .frozen]) {
                [unowned self] in
                if let id = $0["id"].text { watch(id) }
            }
        }
    }

    private func watch(_ id: String) {
        clients.insist(["payment.info", id]) { [unowned self] trade in
            // A short mood may hit too few calls to show that the account is at fault.
            let isStuck = trade["state"] == .text("stuck") && driver.provider?.moods == nil
            if isStuck || [Self.emptyReason, SimulatedMoods.refusal].contains(trade["reason"].text)
            {
                clients.fail("a limit of the provider has stopped payout \(id): \(trade)")
            }
            guard trade["state"] == .text("pending") else { return }
            clients.later(ms: 2_000) { [unowned self] in watch(id) }
        }
    }
}
