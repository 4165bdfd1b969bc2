import EdgeLedger
import EdgeReconciler
import EdgeServer
import EdgeStores
import EdgeTypes
import Hummingbird
import NodeRuntime

/// `/v1/audit`: the journal against the store, while the node runs.
enum AdminStore {
    static func add(to routes: AdminRoutes, _ runner: NodeRunner) {
        let auditor = ClusterAuditor(runner)
        routes.add(AdminAPI.audit.operation) { request, _ in
            let isFull = request.uri.queryParameters["full"] == "true"
            guard let store = try NodeRunner.storeURL(runner.options) else {
                throw AdminProblem(
                    status: .notFound, code: "no-store", detail: "this node has no store")
            }
            if request.query("cluster") == "true", runner.cluster?.plan.nodes.count ?? 1 > 1 {
                return try await auditor.report(isFull: isFull)
            }
            // Without a URL each node has a store of its own, unless an arbiter needs one for all.
            let options = runner.options
            let isShared = options.cluster?.replicas != nil || options.storeURL != nil
            if let nodes = options.cluster?.nodes.count, nodes > 1, isShared {
                throw AdminProblem(
                    status: .conflict, code: "shared",
                    detail:
                        "all nodes share the store, and this node's journal has only some of its "
                        + "shards; `downpour audit --admin` and ?cluster=true read the journals of all nodes"
                )
            }
            do {
                return AdminJSON.response(
                    AuditJSON.of(try await runner.audit(store, isFull: isFull)))
            } catch {
                // Of the store, of Redis, or of the journal.
                throw AdminProblem(
                    status: .serviceUnavailable, code: "audit", detail: "\(error)")
            }
        }
    }
}

/// An audit's report as a value.
public enum AuditJSON {
    public static func of(_ report: AuditReport) -> Value {
        let faults = report.walletFaults.map {
            AuditReply.Fault(
                wallet: $0.wallet, kind: $0.kind, fen: $0.fen, sender: $0.sender,
                receiver: $0.receiver)
        }
        return AuditReply(
            clean: report.isClean, claims: report.claims, claimsFen: report.claimsFen,
            orders: report.orders, payments: report.payments, refunds: report.refunds,
            pools: report.pools, slices: report.slices, wallets: report.wallets,
            postings: report.postings, transitFen: report.transitFen,
            creditsInTransit: FlagOrCount(value: .boolean(report.hasCreditsInTransit)),
            awaitedFen: report.awaitedFen, earlyFen: report.earlyFen,
            awaitedShards: report.awaitedShards, uncheckedShards: report.uncheckedShards,
            walletFaultCount: report.walletFaultCount, walletFaults: faults,
            settledRains: report.settledRains, events: report.events,
            expiredEvents: report.expiredEvents, mirroredPools: report.mirroredPools,
            mirroredSlices: report.mirroredSlices, entries: report.entries,
            unstoredEntries: report.unstored, unstoredFen: report.unstoredFen,
            rowsBeyondJournal: report.beyondJournal, poolsBeyondJournal: report.poolsBeyondJournal,
            closing: .some(report.closingMs), exportedBefore: .some(report.exportedBeforeMs),
            gaps: report.gaps.map(\.description), summary: report.description,
            findings: report.findings.map(\.description)
        ).value
    }
}
