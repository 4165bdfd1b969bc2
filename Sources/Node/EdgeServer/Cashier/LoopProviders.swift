import Admission
import Authentication
import Cashier
import Coordinator
import EdgeMachine
import EdgeTypes
import EdgeWire
import Logging
import NIOCore
import Procedures
import Providers
import Synchronization
import Wallets

/// One event loop's calls to payment providers, and their notifications.
final class LoopProviders {
    private unowned let loop: ServerLoop
    private var shared: ServerShared { loop.shared }
    /// When each warning was logged last.
    private var warnedMs: [String: Int64] = [:]

    init(_ loop: ServerLoop) { self.loop = loop }

    /// Queues a provider's callback. It waits for half of its timeout at most, which leaves the other
    /// half for its procedure.
    func admit(
        from provider: String, heldBytes: Int, arrivalNs: UInt64,
        start: @escaping CallbackQueue.Start, reject: @escaping (_ waitMs: Int64) -> Void
    ) {
        loop.coordinator.callbacks.add(
            from: provider, heldBytes: heldBytes,
            deadlineMs: Int64(arrivalNs / 1_000_000) + loop.limits.requestTimeout.ms / 2,
            start: start
        ) { [unowned loop] in reject(loop.turns.shed(.callbacks, $0)) }
    }

    /// Makes a call that has its turn.
    func call(_ call: ProviderCall, _ trade: Trade, then: @escaping (CoreAnswer) -> Void) {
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
        let (nowMs, store) = (shared.settings.clock().wallMs, shared.settings.payments.store)
        if !isBill, let demo = provider as? DemoProvider {
            return then(demo.perform(call, trade, nowMs: nowMs).answer)
        }
        loop.eventLoop.makeFutureWithTask { [loop = loop as ServerLoop] () -> ProviderResult in
            guard isBill else { return try await provider.perform(call, trade, nowMs: nowMs) }
            guard let store else { throw ProviderError("a bill needs a store") }
            return try await BillRun(
                loop: loop, provider: provider, name: trade.provider,
                day: BillDay(atMs: trade.paidMs), store: store, mayBook: call == .start
            ).run(nowMs: nowMs)
        }
        .assumeIsolated().whenComplete { [self] result in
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
    func notify(
        _ name: String, _ provider: any PaymentProvider, headers: [String: String], body: [UInt8],
        then: @escaping (HTTPProblem?) -> Void
    ) {
        let nowMs = shared.settings.clock().wallMs
        if let demo = provider as? DemoProvider {
            let notice = Result<ProviderNotice, any Error> {
                try demo.read(headers: headers, body: body, nowMs: nowMs)
            }
            return record(notice, from: name, then: then)
        }
        loop.eventLoop.makeFutureWithTask {
            try await provider.read(headers: headers, body: body, nowMs: nowMs)
        }
        .assumeIsolated().whenComplete { [self] in record($0, from: name, then: then) }
    }

    private func record(
        _ notice: Result<ProviderNotice, any Error>, from name: String,
        then: @escaping (HTTPProblem?) -> Void
    ) {
        let cashier = loop.coordinator.cashier
        func run(_ procedure: CashierProcedure) {
            loop.coordinator.run(procedure) {
                guard case .error(let code, let text) = $0 else { return then(nil) }
                then(HTTPProblem(code, text))
            }
        }
        switch notice {
        case .success(.paid(let report)): run(cashier.notified(report))
        case .success(.pretended(let id)): run(cashier.pretendPaid(id, at: name))
        case .success(.sent(let fact, let payment)): run(cashier.notified(fact, of: payment))
        case .success(.changed(let id)): run(cashier.notified(ofChange: id))
        case .success(.nothing): then(nil)
        case .failure(let error):
            let problem = error as? HTTPProblem ?? HTTPProblem(.badArgument, "\(error)")
            warn("rejected a payment notification (\(problem.code))", name, problem.detail)
            shared.rejectedNotifications.add(1, ordering: .relaxed)
            then(problem)
        }
    }

    /// Logs each message about a provider at most once in 10 s.
    func warn(_ message: String, _ provider: String, _ detail: String) {
        let nowMs = loop.nowMs
        if let lastMs = warnedMs[message + provider], nowMs - lastMs < 10_000 { return }
        warnedMs[message + provider] = nowMs
        shared.settings.log?.warning(
            "\(message)", metadata: ["provider": "\(provider)", "detail": "\(detail)"])
    }
}
