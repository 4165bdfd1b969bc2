import Authentication
import EdgeServer
import EdgeTypes
import Hummingbird
import NodeRuntime
import Pools
import Quantities
import Wallets

struct PrizeList: ReplyRecord {
    struct Prize: ReplyRecord {
        var prize = ""
        var fen: Fen = 0
        var actor = ""
    }

    var prizes: [Prize] = []
}

/// `/v1/prizes`: what finance has said that named prizes are worth.
struct AdminPrizes: Sendable {
    let runner: NodeRunner

    func add(to routes: AdminRoutes) {
        routes.get("/v1/prizes", "The values with which named prizes count against daily limits.") {
            _, _ in PrizeList(prizes: try await list())
        }
        routes.post(
            "/v1/prizes/set", "Sets the value of a named prize. Without fen, it removes the value.",
            body: [.required("prize"), .optional("fen", .anyOf([.text, .integer]))]
        ) { request, _ in try await set(AdminBody(request, keys: ["prize", "fen"])) }
    }

    func list() async throws -> [PrizeList.Prize] {
        guard
            case .array(let rows)? = try await AdminLimits(runner).ask(.staffPrizes, [:])["prizes"]
        else { return [] }
        return try rows.map { try CoreAnswer.body($0).fields() }.map {
            .init(prize: $0.text("prize"), fen: $0.number("fen"), actor: $0.text("actor"))
        }
    }

    private func set(_ body: AdminBody) async throws -> Done {
        let (name, fen) = (try body.text("prize") ?? "", try body.money("fen"))
        guard (1...Text64.capacity).contains(name.utf8.count) else {
            throw AdminProblem.badRequest("prize is required: a name of up to 64 bytes")
        }
        guard fen ?? 0 <= RainJudge.mostPrizeFen else {
            throw AdminProblem.badRequest(
                "fen must be at most \(Money.text(RainJudge.mostPrizeFen))")
        }
        AdminAction.describe { ($0.subject.text, $0.fen) = (name, fen) }
        let person = AdminCaller.current.account?.name ?? "admin"
        _ = try await AdminLimits(runner).ask(
            .staffValue, ["prize": name, "person": person, "fen": fen.map { "\($0)" } ?? ""])
        return Done()
    }
}
