import EdgeMemory
import EdgeStores
import EdgeTypes
import Hummingbird
import NodeRuntime
import Wallets

/// `/v1/losses/repair`: the corrections that make the wallets' books add up, for the whole cluster.
enum AdminRepair {
    /// A plan reads all postings and names wallets, so the read token does not open these routes.
    static func add(to routes: AdminRoutes, _ runner: NodeRunner) {
        routes.serve(AdminAPI.repairPlan) { _, _ in
            reply(try await plan(runner), isJournaled: false)
        }
        routes.serve(AdminAPI.repair) { request, _ in
            guard let id = try await AdminBody(request, keys: ["plan"]).text("plan") else {
                throw AdminProblem.badRequest("plan is required; GET /v1/losses/repair shows it")
            }
            AdminAction.describe(subject: id)
            let current = try await plan(runner)
            // The retry of a repair that is complete.
            if current.isEmpty { return reply(current, isJournaled: false) }
            guard current.id == id else {
                throw changed("the plan is now \(current.id), and nothing was journaled")
            }
            try await journal(current, runner)
            return reply(current, isJournaled: true)
        }
    }

    private static func changed(_ detail: String) -> AdminProblem {
        AdminProblem(
            status: .conflict, code: "plan-changed",
            detail: detail + "; run `downpour recover` again to see what is left")
    }

    /// The store that has the rows of all shards; nil if there is none, or one for each node.
    static func sharedStore(_ options: NodeOptions) throws -> StoreURL? {
        options.isStoreShared ? try NodeRunner.storeURL(options) : nil
    }

    private static func plan(_ runner: NodeRunner) async throws -> RepairPlan {
        guard let store = try sharedStore(runner.options) else {
            throw AdminProblem(
                status: .notFound, code: "no-store",
                detail: "a repair needs one store with the postings of all shards; without one, "
                    + "dismissing the reports lets debits go on")
        }
        do { return try await BooksRepair(runner).plan(store) } catch {
            let cause = (error as? BooksRepair.Rejection)?.detail ?? "\(error)"
            throw AdminJSON.problem(.tryAgain, "the corrections cannot be known yet: \(cause)")
        }
    }

    private static func journal(_ plan: RepairPlan, _ runner: NodeRunner) async throws {
        do {
            try await BooksRepair(runner).journal(plan)
        } catch let rejection as BooksRepair.Rejection {
            let detail = "the repair has stopped part of the way: \(rejection.detail)"
            if rejection.code == .mismatch { throw changed(detail) }
            throw AdminJSON.problem(rejection.code, detail + "; run `downpour recover` again")
        }
    }

    private static func reply(_ plan: RepairPlan, isJournaled: Bool) -> RepairReply {
        let corrections = plan.corrections.map {
            RepairReply.Correction(
                wallet: $0.wallet.description, reason: $0.reason.name, fen: $0.balanceFen,
                heldFen: $0.heldFen, lossFen: $0.lossFen, returnedFen: $0.returnedFen,
                order: $0.order?.text, peer: $0.peer?.description)
        }
        func orders(_ kinds: LostOrder.Kind...) -> [RepairReply.Order] {
            plan.orders.filter { kinds.contains($0.kind) }.map {
                RepairReply.Order(order: $0.order, payer: $0.payer, payee: $0.payee, fen: $0.fen)
            }
        }
        return RepairReply(
            plan: plan.id, corrections: corrections, undebited: orders(.debit),
            unrecorded: orders(.entry, .refund), lostReceipts: orders(.receipt),
            shards: plan.shards.map { Int($0) },
            lossWallet: WalletName.loss.description, lossFen: plan.lossFen, journaled: isJournaled)
    }
}
