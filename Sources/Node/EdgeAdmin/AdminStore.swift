import EdgeLedger
import EdgeReconciler
import EdgeServer
import EdgeStores
import EdgeTypes
import Hummingbird
import NodeRuntime

/// `/v1/audit`: the journal against the store, while the node runs.
enum AdminStore {
    static func add(to router: RouterGroup<BasicRequestContext>, _ runner: NodeRunner) {
        let auditor = ClusterAuditor(runner)
        router.post("v1/audit") { request, _ in
            let isFull = request.uri.queryParameters["full"] == "true"
            guard let store = try NodeRunner.storeURL(runner.options) else {
                throw AdminProblem(
                    status: .notFound, code: "no-store", detail: "this node has no store")
            }
            if request.query("cluster") == "true", runner.options.cluster?.nodes.count ?? 1 > 1 {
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
        .map([
            .init("clean", .boolean(report.isClean)),
            .init("claims", .integer(report.claims)),
            .init("claims_fen", .integer(report.claimsFen)),
            .init("orders", .integer(report.orders)),
            .init("payments", .integer(report.payments)),
            .init("refunds", .integer(report.refunds)),
            .init("pools", .integer(report.pools)),
            .init("slices", .integer(report.slices)),
            .init("wallets", .integer(report.wallets)),
            .init("postings", .integer(report.postings)),
            .init("transit_fen", .integer(report.transitFen)),
            .init("credits_in_transit", .boolean(report.hasCreditsInTransit)),
            .init("awaited_fen", .integer(report.awaitedFen)),
            .init("early_fen", .integer(report.earlyFen)),
            .init("awaited_shards", .array(report.awaitedShards.map { .integer(Int64($0)) })),
            .init("unchecked_shards", .array(report.uncheckedShards.map { .integer(Int64($0)) })),
            .init("wallet_fault_count", .integer(report.walletFaultCount)),
            .init("wallet_faults", .array(report.walletFaults.map { of($0) })),
            .init("settled_rains", .integer(report.settledRains)),
            .init("mirrored_pools", .integer(report.mirroredPools)),
            .init("mirrored_slices", .integer(report.mirroredSlices)),
            .init("entries", .integer(report.entries)),
            .init("unstored_entries", .integer(report.unstored)),
            .init("unstored_fen", .integer(report.unstoredFen)),
            .init("rows_beyond_journal", .integer(report.beyondJournal)),
            .init("pools_beyond_journal", .integer(report.poolsBeyondJournal)),
            .init("closing", report.closingMs.map(Value.integer) ?? .null),
            .init("exported_before", report.exportedBeforeMs.map(Value.integer) ?? .null),
            .init("gaps", .array(report.gaps.map { .text($0.description) })),
            .init("summary", .text(report.description)),
            .init("findings", .array(report.findings.map { .text($0.description) })),
        ])
    }

    private static func of(_ fault: WalletFault) -> Value {
        func shard(_ id: ShardID?) -> Value { id.map { .integer(Int64($0)) } ?? .null }
        return .map([
            .init("wallet", .text(fault.wallet)), .init("kind", .text(fault.kind)),
            .init("fen", .integer(fault.fen)), .init("sender", shard(fault.sender)),
            .init("receiver", shard(fault.receiver)),
        ])
    }
}
