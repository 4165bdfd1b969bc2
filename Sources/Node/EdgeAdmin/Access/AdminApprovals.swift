import Authentication
import EdgeServer
import EdgeTypes
import Foundation
import Hummingbird
import NodeRuntime
import Wallets

/// `/v1/approvals`: the requests above a daily limit, and a second person's decisions on them.
struct AdminApprovals: Sendable {
    let runner: NodeRunner

    /// A token has no name of its own, and no account may be called so.
    private var person: String { AdminCaller.current.account?.name ?? "admin" }
    private var isApprover: Bool { AdminCaller.current.mayChange("approval.approve") }

    func add(to router: RouterGroup<BasicRequestContext>) {
        router.get("v1/approvals") { _, _ in
            let limitFen = await AdminLimits(runner).limitFen()
            let (usedFen, approvals) = try await list()
            return AdminJSON.response(
                .map([
                    .init("limit", limitFen.map(Value.integer) ?? .null),
                    .init("used", .integer(usedFen)), .init("approvals", .array(approvals)),
                ]))
        }
        for verdict in ["approve", "reject"] {
            router.post("v1/approvals/{id}/\(verdict)") { request, context in
                try await decide(verdict, on: context.parameters.require("id"), request)
            }
        }
    }

    /// A request may name a payee's account, so only its maker and approvers see it.
    private func list() async throws -> (usedFen: Fen, approvals: [Value]) {
        guard await runner.loops[0].keepsStaffLimits() else { return (0, []) }
        let reply = try await AdminLimits(runner).ask(.staffList, ["person": person])
        guard case .array(let all)? = reply["approvals"] else { return (0, []) }
        let shown = try all.filter {
            try isApprover || CoreAnswer.body($0).fields().text("actor") == person
        }
        return (reply.number("used"), shown)
    }

    private func decide(_ verdict: String, on id: String, _ request: Hummingbird.Request)
        async throws -> Response
    {
        let reason = (try await AdminBody(request, keys: ["reason"]).text("reason") ?? "")
            .trimmingCharacters(in: .whitespacesAndNewlines)
        AdminAction.describe { ($0.reason, $0.approval) = (reason, id) }
        if !isApprover {
            let own = try await list().approvals.map { try CoreAnswer.body($0).fields().text("id") }
            guard own.contains(id) else {
                throw AdminJSON.problem(
                    .noTransfer, "you have not asked for an approval with this id")
            }
        }
        let decided = try await AdminLimits(runner).ask(
            .staffDecide, ["id": id, "person": person, "verdict": verdict, "reason": reason])
        AdminAction.describe {
            ($0.fen, $0.target.text) = (decided.number("fen"), decided.text("actor"))
        }
        return AdminJSON.response(.map([.init("outcome", .text(decided.text("state")))]))
    }

    /// The entries under `paths` in the OpenAPI document.
    static let contract = [
        """
          /v1/approvals:
            get:
              summary: The caller's daily limit and its use, and the last day's requests above a limit.
              responses: {"200": {$ref: "#/components/responses/done"}}
        """,
        path("approve", "Lets another person send a request that is above their limit."),
        path("reject", "Rejects a request, or withdraws one's own."),
    ].joined(separator: "\n")

    private static func path(_ verdict: String, _ summary: String) -> String {
        """
          /v1/approvals/{id}/\(verdict):
            post:
              summary: \(summary)
              parameters: [{$ref: "#/components/parameters/id"}]
              requestBody:
                content:
                  application/json:
                    schema: {type: object, required: [reason], properties: {reason: {type: string}}}
              responses:
                "200": {$ref: "#/components/responses/done"}
                default: {$ref: "#/components/responses/problem"}
        """
    }
}
