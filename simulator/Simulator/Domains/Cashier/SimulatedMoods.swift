import Cashier
import EdgeMachine
import EdgeTypes
import Procedures
import Wallets

/// Periods in which the provider refuses the account or one node, fails or hangs. It also takes only
/// one refund of a payment within `refundGapMs`.
///
/// No mood but `restricted` may make a payout fail.
final class SimulatedMoods {
    enum Mood {
        /// It rejects new refunds and payouts, and replies to queries.
        case refusing(node: Int?)
        /// It rejects the keys with each call.
        case rejectingKeys(node: Int?)
        /// It rejects new refunds and payouts with a code that the nodes do not know.
        case givingUnlistedCode
        case failing
        /// It makes some calls, and the caller's time runs out.
        case hanging
        /// An attempt is still inside it when the caller's time runs out, and it rejects the retries
        /// until then.
        case slow
        /// It rejects one wallet's payouts, with a code that suggests the account or with a new one.
        case rejectingPayee(wallet: String, isListed: Bool)
        /// It takes new payouts, and each fails.
        case restricted
    }

    static let refundGapMs: Int64 = 2_000
    static let refusal = "NO_AUTH"
    private static let timeoutMs: UInt64 = 2_000

    private unowned let clients: WalletWorkload
    private var driver: DomainDriver { clients.driver }
    private var nowMs: UInt64 { driver.nowNs / 1_000_000 }
    private var mood: Mood?
    private var endMs: UInt64 = 0
    /// The trades that have an attempt inside the provider.
    private var arriving: Set<String> = []
    /// By the provider's id of a payment.
    private var lastRefunds: [String: (id: String, atMs: UInt64)] = [:]

    init(_ clients: WalletWorkload) {
        self.clients = clients
        clients.later(ms: 1_000 + driver.below(4_000)) { [unowned self] in change() }
    }

    private func change() {
        guard driver.isBusy else { return }
        let node = driver.below(2) == 0 ? nil : Int(driver.below(UInt64(driver.world.nodes.count)))
        let lengthMs = 500 + driver.below(8_000)
        begin(
            clients.pick([
                .refusing(node: node), .rejectingKeys(node: node), .givingUnlistedCode, .failing,
                .hanging, .slow, .restricted,
                .rejectingPayee(wallet: clients.pick(clients.userWallets), isListed: node == nil),
            ]),
            forMs: lengthMs)
        clients.later(ms: lengthMs + driver.below(6_000)) { [unowned self] in change() }
    }

    func begin(_ mood: Mood, forMs lengthMs: UInt64) {
        (self.mood, endMs) = (mood, nowMs + lengthMs)
        driver.world.note("the provider is \(mood) for \(lengthMs) ms")
    }

    /// Replies to a call that the present mood concerns. False if it concerns none.
    ///
    /// - Parameter isNew: true if the provider has no trade with this id.
    func intercept(
        _ call: ProviderCall, _ trade: Trade, from caller: Int, isNew: Bool,
        perform: @escaping () -> Void, reply: @escaping (CoreAnswer) -> Void
    ) -> Bool {
        let sends = call == .start && trade.isOutgoing
        let sendsNew = sends && isNew && trade.account != SimulatedProvider.muteAccount
        if sendsNew, arriving.contains(trade.id) {
            reply(ProviderResult(.absent, reason: "DUPLICATE").answer)
            return true
        }
        switch nowMs < endMs ? mood : nil {
        case .slow? where sendsNew && trade.kind == .payout:
            arriving.insert(trade.id)
            clients.later(ms: Self.timeoutMs) { [unowned self] in
                arriving.remove(trade.id)
                // The cashier may assume that no call is under way for longer than the quiet period.
                if driver.provider?.isQuiet(trade) == false { perform() }
            }
            reply(.error(.unknown, "the call has timed out"))
        case .restricted? where sendsNew && trade.kind == .payout:
            driver.provider?.block(trade.id)
            reply(ProviderResult(.failed, reason: "FAIL").answer)
        case .rejectingPayee(let wallet, let isListed)?
        where sendsNew && trade.kind == .payout && trade.wallet == wallet:
            var result = ProviderResult(.absent, reason: Self.refusal)
            result.blame = .account
            reply(isListed ? result.answer : .error(ProviderResult.unlistedError, "NEW_CODE"))
        case .refusing(let node)? where sends && node ?? caller == caller:
            var result = ProviderResult(.absent, reason: Self.refusal)
            result.blame = .account
            reply(result.answer)
        case .rejectingKeys(let node)? where node ?? caller == caller:
            reply(.error(ProviderResult.accountError, "401"))
        case .givingUnlistedCode? where sends:
            reply(.error(ProviderResult.unlistedError, "NEW_CODE"))
        case .failing?: reply(.error(.unknown, "502"))
        case .hanging?:
            if driver.below(2) == 0 { perform() }
            driver.after(ms: Self.timeoutMs) { reply(.error(.unknown, "the call has timed out")) }
        case .refusing?, .rejectingKeys?, .givingUnlistedCode?, .slow?, .restricted?,
            .rejectingPayee?, nil:
            guard sends, isNew, trade.kind == .refund, isTooEarly(trade) else { return false }
            reply(.error(ProviderResult.busyError, "429"))
        }
        return true
    }

    private func isTooEarly(_ refund: Trade) -> Bool {
        if let last = lastRefunds[refund.reference], last.id != refund.id,
            nowMs - last.atMs < UInt64(Self.refundGapMs)
        {
            return true
        }
        lastRefunds[refund.reference] = (refund.id, nowMs)
        return false
    }
}
