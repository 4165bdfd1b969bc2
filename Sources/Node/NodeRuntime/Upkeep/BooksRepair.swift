import Audit
import Cashier
import Coordinator
import EdgeCore
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeRecovery
import EdgeServer
import EdgeStores
import EdgeTypes
import Logging
import NIOCore
import StoreQueries
import Wallets

/// Carries out the wallets' rules about losses for the whole cluster, from one node.
package struct BooksRepair: Sendable {
    /// A shard's error reply.
    package struct Rejection: Error {
        package let code: ErrorCode
        package let detail: String
    }

    /// How long credits may take to arrive, and then the store to catch up.
    private static let patience = Duration.seconds(10)
    private static let pause = Duration.milliseconds(100)
    private static let callsAtOnce = 128

    private let runner: NodeRunner

    package init(_ runner: NodeRunner) { self.runner = runner }

    // MARK: Debits that wait

    /// The shards served by this node whose debits wait.
    package func suspendedShards() async throws -> [ShardID] {
        var shards: [ShardID] = []
        for loop in runner.loops {
            shards += try await loop.eventLoop.submit { loop.core.suspendedShards }.get()
        }
        return shards.sorted()
    }

    /// Makes sure that the debits of each reported shard wait, until the task is cancelled.
    ///
    /// A shard's primary usually sees to that itself. It cannot if it crashes first, if it does not
    /// know the cluster's protocol yet, or if the report is another node's.
    func followReports() async {
        var done: Set<ShortShard> = []
        while !Task.isCancelled {
            let reports = runner.losses.file.reports
            done.formIntersection(reports)
            // A report may be dismissed while an earlier one is sent.
            for report in reports where !done.contains(report) && !Task.isCancelled {
                guard runner.losses.file.reports.contains(report),
                    (try? await ask(report.suspension)) != nil
                else { continue }
                done.insert(report)
            }
            try? await Task.sleep(for: .seconds(1))
        }
    }

    /// Debits wait for a repair also after their reports were dismissed, or a retry could pay twice.
    /// Where there can be no repair, they go on, on the shards of these reports and on those served
    /// here. A shard that cannot be reached keeps waiting, and its next primary lists it.
    ///
    /// - Returns: how many of this node's shards no longer wait.
    package func follow(dismissed reports: [ShortShard], canRepair: Bool) async throws -> Int {
        let own = try await suspendedShards()
        // First, so that a copy of that command which is still on its way does nothing.
        _ = await ask(reports.map(\.suspension))
        if canRepair { return 0 }
        let shards = Set(own + reports.map(\.shard)).sorted()
        let cuts = await ask(shards.map(RepairCall.cut))
        // These reports are pending, or have come since.
        let reported = Set(runner.losses.file.reports.map(\.shard))
        let calls = zip(shards, cuts).compactMap { shard, cut -> RepairCall? in
            guard !reported.contains(shard), let books = try? ShardBooks(cut.get()) else {
                return nil
            }
            return .resume(shard, seen: books)
        }
        _ = await ask(calls)
        return Set(own).subtracting(try await suspendedShards()).count
    }

    // MARK: Repairs

    /// This node's part of the verdict `TransitAudit.awaitsRepair`, which the store reaches only at its
    /// next checkpoint. No shard counts unless all write to one store, which a repair needs.
    package func standing() async throws -> (unrepaired: Int, hasWallets: Bool) {
        var (unrepaired, hasWallets) = (0, false)
        for loop in runner.loops {
            let part = try await loop.eventLoop.submit { loop.core.repairStanding }.get()
            unrepaired += part.unrepaired
            hasWallets = hasWallets || part.hasWallets
        }
        let isShared = runner.options.cluster == nil || runner.options.storeURL != nil
        return (runner.reconciler != nil && isShared ? unrepaired : 0, hasWallets)
    }

    /// - Throws: `Rejection`, `RepairError` or `StoreError` if the plan cannot be known now.
    package func plan(_ store: StoreURL) async throws -> RepairPlan {
        let cut = try await settle(store).cut
        return try await BackgroundThread.run { try StoredBooks.plan(cut, store: store) }
    }

    /// Waits until what the shards have sent each other has arrived, and for a while until the store
    /// has it. `lagging` is a shard of which it does not.
    package func settle(_ store: StoreURL) async throws -> (cut: BooksCut, lagging: ShardID?) {
        let cut = try await takeCut()
        let deadline = ContinuousClock.now + Self.patience
        while true {
            let marks = try await BackgroundThread.run { try StoreAudit.watermarks(store: store) }
            let lagging = cut.lagging(stored: { marks[$0].sequence })
            if lagging == nil || ContinuousClock.now >= deadline { return (cut, lagging) }
            try await Task.sleep(for: Self.pause)
        }
    }

    private func takeCut() async throws -> BooksCut {
        let calls = (0..<runner.options.shards).map { RepairCall.cut(ShardID($0)) }
        var survey = BooksSurvey()
        var deadline = ContinuousClock.now + Self.patience
        while true {
            let round = try await ask(calls).map { result in
                guard let books = ShardBooks(try result.get()) else {
                    throw RepairError("a shard's reply is malformed")
                }
                return books
            }
            if let cut = survey.take(round) { return cut }
            guard let shard = survey.waitsFor else {
                deadline = ContinuousClock.now + Self.patience
                continue
            }
            guard ContinuousClock.now < deadline else {
                throw RepairError("credits of shard \(shard) do not arrive at another shard")
            }
            try await Task.sleep(for: Self.pause)
        }
    }

    /// - Throws: `Rejection`. What was journaled until then stays.
    package func journal(_ plan: RepairPlan) async throws {
        // Once the repair is journaled, no plan finds them again.
        for lost in plan.orders {
            let answer: CoreAnswer = await runner.loops[0].coordinate {
                $0.runCashier({ $0.open(lost) }, then: $1)
            }
            if case .error(let code, let detail) = answer {
                throw Rejection(code: code, detail: "the case of order \(lost.order): \(detail)")
            }
        }
        var journal = plan.journal
        while let call = journal.next { journal.advance(try await ask(call)) }
        runner.log.warning(
            "an operator has repaired the wallets' books",
            metadata: [
                "plan": "\(plan.id)", "corrections": "\(plan.corrections.count)",
                "loss_fen": "\(plan.lossFen)",
            ])
    }

    // MARK: Commands

    private func ask(_ call: RepairCall) async throws(Rejection) -> Value {
        guard let arguments = try? call.arguments() else {
            throw Rejection(code: .badArgument, detail: "cannot send \(call.words[0])")
        }
        let answer = await runner.loops[0].ask(call.command.declared, arguments)
        if case .body(let value) = answer { return value }
        guard case .error(let code, let detail) = answer else {
            throw Rejection(code: .unknown, detail: "shard \(call.shard) replies \(answer)")
        }
        throw Rejection(code: code, detail: "shard \(call.shard): \(detail)")
    }

    /// The replies in the order of the calls.
    private func ask(_ calls: [RepairCall]) async -> [Result<Value, any Error>] {
        var results: [Result<Value, any Error>] = []
        for start in stride(from: 0, to: calls.count, by: Self.callsAtOnce) {
            let tasks = calls[start...].prefix(Self.callsAtOnce).map { call in
                Task<Value, any Error> { try await ask(call) }
            }
            for task in tasks { results.append(await task.result) }
        }
        return results
    }
}
