import EdgeMemory
import EdgeStores
import EdgeTypes
import Hummingbird
import NodeRuntime
import Wallets

/// `/v1/losses/repair`: the corrections that make the wallets' books add up, for the whole cluster.
enum AdminRepair {
    /// The routes' part of the OpenAPI document, indented as an entry of `paths`.
    static let contract = """
          /v1/losses/repair:
            get:
              summary: The plan that makes the books of all wallets add up. It changes no wallet.
              responses:
                "200": {$ref: "#/components/responses/done"}
                default: {$ref: "#/components/responses/problem"}
            post:
              summary: Journals that plan, and lets debits go on. Fails if the plan has changed.
              requestBody:
                content:
                  application/json:
                    schema:
                      type: object
                      required: [plan]
                      properties:
                        plan: {type: string, description: The id of the plan that was shown.}
              responses:
                "200": {$ref: "#/components/responses/done"}
                default: {$ref: "#/components/responses/problem"}

        """

    /// A plan reads all postings and names wallets, so the read token does not open these routes.
    static func add(to router: RouterGroup<BasicRequestContext>, _ runner: NodeRunner) {
        router.get("v1/losses/repair") { _, _ in
            AdminJSON.response(value(try await plan(runner), isJournaled: false))
        }
        router.post("v1/losses/repair") { request, _ in
            guard let id = try await AdminBody(request, keys: ["plan"]).text("plan") else {
                throw AdminProblem.badRequest("plan is required; GET /v1/losses/repair shows it")
            }
            AdminAction.describe(subject: id)
            let current = try await plan(runner)
            // The retry of a repair that is complete.
            if current.isEmpty { return AdminJSON.response(value(current, isJournaled: false)) }
            guard current.id == id else {
                throw changed("the plan is now \(current.id), and nothing was journaled")
            }
            try await journal(current, runner)
            return AdminJSON.response(value(current, isJournaled: true))
        }
    }

    private static func changed(_ detail: String) -> AdminProblem {
        AdminProblem(
            status: .conflict, code: "plan-changed",
            detail: detail + "; run `downpour loss repair` again to see what is left")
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
                    + "`downpour loss dismiss` lets debits go on")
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
            throw AdminJSON.problem(rejection.code, detail + "; run `downpour loss repair` again")
        }
    }

    private static func value(_ plan: RepairPlan, isJournaled: Bool) -> Value {
        .map([
            .init("plan", .text(plan.id)),
            .init("corrections", .array(plan.corrections.map { value($0) })),
            .init("shards", .array(plan.shards.map { .integer(Int64($0)) })),
            .init("loss_wallet", .text(WalletName.loss.description)),
            .init("loss_fen", .integer(plan.lossFen)),
            .init("journaled", .boolean(isJournaled)),
        ])
    }

    private static func value(_ correction: Correction) -> Value {
        .map([
            .init("wallet", .text(correction.wallet.description)),
            .init("reason", .text(correction.reason.name)),
            .init("fen", .integer(correction.balanceFen)),
            .init("held_fen", .integer(correction.heldFen)),
            .init("loss_fen", .integer(correction.lossFen)),
            .init("returnedFen", .integer(correction.returnedFen)),
            .init("order", correction.order.map { Value.text($0.text) } ?? .null),
            .init("peer", correction.peer.map { Value.text($0.description) } ?? .null),
        ])
    }
}
