import Cashier
import Synchronization
import Wallets

/// All apps of one merchant account start their trades through this. It keeps the provider's limits,
/// and notices when the provider rejects everything.
final class AccountGate: Sendable {
    /// A call waits this long for its turn, and is then left to the trade's next check.
    private static let patienceMs: Int64 = 1_500

    private let origin = ContinuousClock.now
    private let pacers: Mutex<[Trade.Kind: CallPacer]>
    private let watch = Mutex(RejectionWatch())
    private let warn: @Sendable (String) -> Void

    init(_ limits: [Trade.Kind: CallLimit], nodes: Int, warn: @escaping @Sendable (String) -> Void)
    {
        pacers = Mutex(limits.mapValues { CallPacer($0, nodes: nodes) })
        self.warn = warn
    }

    private var nowMs: Int64 { Int64(origin.duration(to: .now) / .milliseconds(1)) }

    var rejectionCount: Int { watch.withLock { $0.count } }

    /// The provider's reason for each product that it rejects.
    var rejections: [String: String] { watch.withLock { $0.reasons(nowMs: nowMs) } }

    func start(_ trade: Trade, send: () async throws -> ProviderResult) async throws
        -> ProviderResult
    {
        let deadlineMs = nowMs + Self.patienceMs
        while pacers.withLock({ $0[trade.kind]?.begin(nowMs: nowMs) }) == false {
            guard nowMs < deadlineMs else {
                guard case .other(let reason) = trade.waiting else {
                    return ProviderResult(.incomplete)
                }
                return ProviderResult(.incomplete, reason: reason)
            }
            try await Task.sleep(for: .milliseconds(25))
        }
        var hasFailed = true
        defer { pacers.withLock { $0[trade.kind]?.end(hasFailed: hasFailed, nowMs: nowMs) } }
        do {
            let result = try await send()
            hasFailed = result.state == .absent || result.state == .incomplete
            return watched(result, of: trade)
        } catch let error as ProviderError where error.blame == .account {
            var rejected = ProviderResult(.absent, reason: error.description)
            rejected.blame = .account
            _ = watched(rejected, of: trade)
            throw error
        }
    }

    /// Counts a result, and blames the account if the provider rejects everything.
    private func watched(_ given: ProviderResult, of trade: Trade) -> ProviderResult {
        var result = given
        let method = trade.kind == .payment ? " by \(trade.method)" : ""
        let product = "\(trade.kind)s\(method) at \(trade.provider)"
        let isKnown = rejections[product] != nil
        if watch.withLock({ $0.add(result, id: trade.id, product: product, nowMs: nowMs) }) {
            result.blame = .account
            if !isKnown { warn("\(product): \(result.reason.prefix(200))") }
        }
        return result
    }
}

/// The gates of one node's accounts.
package final class AccountGates: Sendable {
    private let byAccount = Mutex<[String: AccountGate]>([:])
    private let nodes: Int
    private let warn: @Sendable (String) -> Void

    /// - Parameters:
    ///   - nodes: how many share each account's limits.
    ///   - warn: is called when a provider begins to reject a product.
    package init(nodes: Int = 1, warn: @escaping @Sendable (String) -> Void = { _ in }) {
        (self.nodes, self.warn) = (nodes, warn)
    }

    func gate(of account: String, limits: [Trade.Kind: CallLimit]) -> AccountGate {
        byAccount.withLock { gates in
            let gate = gates[account] ?? AccountGate(limits, nodes: nodes, warn: warn)
            gates[account] = gate
            return gate
        }
    }

    /// The trades that providers have rejected, for any reason.
    package var rejectionCount: Int {
        byAccount.withLock { $0.values.reduce(0) { $0 + $1.rejectionCount } }
    }

    /// One line for each product that a provider rejects, with its reason.
    package var rejections: [String] {
        byAccount.withLock { Array($0.values) }.flatMap(\.rejections).map { "\($0): \($1)" }
            .sorted()
    }
}
