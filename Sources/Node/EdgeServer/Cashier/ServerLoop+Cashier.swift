import Cashier
import EdgeMachine
import EdgeMemory
import EdgeStores
import EdgeTypes
import Logging
import NIOCore
import NodeBasics
import Procedures
import Providers
import Strictness
import Synchronization
import Wallets

/// What an operator may set about providers' payments.
public struct PaymentOptions: Sendable {
    /// The text of `DOWNPOUR_PAYMENT_PROVIDERS`.
    public var providers: String?
    /// True if a signed callback for an order moves money in the books.
    public var booksOrders = false
    /// Set by the node: the store with which it compares bills, and the restore that it starts from.
    package var store: StoreURL?
    package var restore: RestoredPayments?

    package init() {}
}

/// One event loop's work for providers.
struct CashierWork {
    /// The most `refundChecks`.
    static let checkLimit = 32

    /// Limits the payments that one user starts: a token bucket on a clock that is ten times slower,
    /// so one payment in 10 s after the first 10.
    private lazy var payers = UserBuckets(RateLimit(perSecond: 1, burst: 10), users: 65_536)

    /// The trades whose bills are being reconciled.
    var bills: Set<String> = []
    /// The `ORDER.REFUND`s that are being checked for a warning.
    var refundChecks = 0
    /// When each warning was logged last.
    var warnedMs: [String: Int64] = [:]

    /// How long the user must wait before another payment; 0 if this one may start.
    mutating func admit(payer: UserID, nowMs: Int64) -> Int64 {
        10 * payers.take(payer, nowMs: nowMs / 10)
    }
}

/// Runs the cashier's procedures, and their calls to providers.
extension ServerLoop {
    package final var cashier: Cashier {
        let providers = shared.providers.value
        let settings = shared.settings
        let isPausing =
            !providers.accounts.isEmpty
            && shared.historyGaps.withLock { gaps in
                gaps.values.contains { paused in
                    providers.accounts.values.contains { !paused.contains($0.key) }
                }
            }
        // The admin API also computes ids with it, on other threads.
        return Cashier(
            rules: settings.rules, spoken: eventLoop.inEventLoop ? spoken : ProtocolVersion.oldest,
            shards: settings.profile.shards, nowMs: settings.clock().wallMs,
            accounts: providers.accounts, booksOrders: settings.payments.booksOrders,
            hasStore: settings.archive != nil,
            hasAllPostings: settings.archive != nil && settings.isStoreShared, isPausing: isPausing
        ) { ServerLoop.sha256($0) }
    }

    /// From any thread.
    package final func runCashier(_ make: @escaping @Sendable (Cashier) -> CashierProcedure) async
        -> CoreAnswer
    {
        await withCheckedContinuation { continuation in
            eventLoop.execute { [self] in
                guard !isHalted else {
                    return continuation.resume(returning: .error(.tryAgain, "the node is stopping"))
                }
                run(make(cashier)) { continuation.resume(returning: $0) }
            }
        }
    }

    final func pauseCashier(after lost: TradesLost) {
        shared.historyGaps.withLock { $0[.loss(lost.period)] = [] }
    }

    /// Makes a call that has its turn.
    final func callProvider(
        _ call: ProviderCall, _ trade: Trade, then: @escaping (CoreAnswer) -> Void
    ) {
        func fail(_ text: String, as code: ErrorCode = .unknown) {
            shared.providerFailures.add(1, ordering: .relaxed)
            warn(
                "a call to a payment provider has failed; it is tried again", trade.provider,
                "\(trade.kind) \(trade.id): \(text)")
            then(.error(code, "provider \(trade.provider): \(text)"))
        }
        guard let provider = shared.providers.value.byName[trade.provider] else {
            return fail("it is not in this node's DOWNPOUR_PAYMENT_PROVIDERS")
        }
        let isBill = trade.kind == .bill
        guard !isBill || cashierWork.bills.insert(trade.id).inserted else {
            return then(.error(.tryAgain, "the bill is being reconciled"))
        }
        let (nowMs, store) = (shared.settings.clock().wallMs, shared.settings.payments.store)
        eventLoop.makeFutureWithTask { [self] () -> ProviderResult in
            guard isBill else { return try await provider.perform(call, trade, nowMs: nowMs) }
            guard let store else { throw ProviderError("a bill needs a store") }
            return try await BillRun(
                loop: self, provider: provider, name: trade.provider,
                day: BillDay(atMs: trade.paidMs), store: store, mayBook: call == .start
            ).run(nowMs: nowMs)
        }
        .assumeIsolated().whenComplete { [self] result in
            cashierWork.bills.remove(trade.id)
            switch result {
            case .success(let result): then(result.answer)
            case .failure(let error as ProviderThrottle) where !isBill:
                shared.throttledCalls.add(1, ordering: .relaxed)
                // A buyer has been refused.
                if CallLane(call, trade.kind) == .payment {
                    shared.providerFailures.add(1, ordering: .relaxed)
                }
                warn(
                    "a payment provider limits the calls; this node slows down", trade.provider,
                    "\(error)")
                then(.error(ProviderResult.busyError, "provider \(trade.provider): \(error)"))
            case .failure(let error as ProviderError) where error.blame == .account:
                fail(error.description, as: ProviderResult.accountError)
            case .failure(let error as UnlistedCode):
                fail(error.description, as: ProviderResult.unlistedError)
            case .failure(let error): fail((error as? HTTPProblem)?.detail ?? "\(error)")
            }
        }
    }

    /// Checks a notification outside the loop, and records it. `then` gets nil once it is durable.
    final func notify(
        _ name: String, _ provider: any PaymentProvider, headers: [String: String], body: [UInt8],
        then: @escaping (HTTPProblem?) -> Void
    ) {
        func finish(_ answer: CoreAnswer) {
            if case .error(let code, let text) = answer {
                then(HTTPProblem(code, text))
            } else {
                then(nil)
            }
        }
        let nowMs = shared.settings.clock().wallMs
        eventLoop.makeFutureWithTask {
            try await provider.read(headers: headers, body: body, nowMs: nowMs)
        }
        .assumeIsolated().whenComplete { [self] result in
            switch result {
            case .success(.paid(let report)): run(cashier.notified(report), then: finish)
            case .success(.pretended(let id)): run(cashier.pretendPaid(id, at: name), then: finish)
            case .success(.sent(let fact, let payment)):
                run(cashier.notified(fact, of: payment), then: finish)
            case .success(.changed(let id)): run(cashier.notified(ofChange: id), then: finish)
            case .success(.nothing): then(nil)
            case .failure(let error):
                let problem = error as? HTTPProblem ?? HTTPProblem(.badArgument, "\(error)")
                warn("rejected a payment notification (\(problem.code))", name, problem.detail)
                shared.rejectedNotifications.add(1, ordering: .relaxed)
                then(problem)
            }
        }
    }

    /// Logs each message about a provider at most once in 10 s.
    final func warn(_ message: String, _ provider: String, _ detail: String) {
        if let lastMs = cashierWork.warnedMs[message + provider], nowMs - lastMs < 10_000 { return }
        cashierWork.warnedMs[message + provider] = nowMs
        shared.settings.log?.warning(
            "\(message)", metadata: ["provider": "\(provider)", "detail": "\(detail)"])
    }
}
