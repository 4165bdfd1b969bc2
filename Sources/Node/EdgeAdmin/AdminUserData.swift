import EdgeMachine
import EdgeServer
import EdgeTypes
import Hummingbird
import NodeRuntime
import PersonalData
import UserRequests

/// `/v1/user-data`: exports and erases a user. The id is in the body, so that no log of URLs has it.
enum AdminUserData {
    /// The routes' part of the OpenAPI document, indented as entries of `paths`.
    static let contract =
        path("export", "All that the cluster holds about a user.")
        + path("erase", "Erases a user, and names the copies that still hold the id.")

    private static func path(_ verb: String, _ summary: String) -> String {
        """
          /v1/user-data/\(verb):
            post:
              summary: \(summary)
              requestBody:
                content:
                  application/json:
                    schema:
                      type: object
                      required: [user]
                      properties:
                        user: {type: string}
                        merchant: {type: string, description: Only for an erasure.}
              responses:
                "200": {$ref: "#/components/responses/done"}
                default: {$ref: "#/components/responses/problem"}

        """
    }

    static func add(to router: RouterGroup<BasicRequestContext>, _ runner: NodeRunner) {
        router.post("v1/user-data/export") { request, _ in
            let data = try await data(of: user(AdminBody(request, keys: ["user"])), runner)
            do { return AdminJSON.response(try await data.export()) } catch { throw problem(error) }
        }
        router.post("v1/user-data/erase") { request, _ in
            let body = try await AdminBody(request, keys: ["user", "merchant"])
            let (user, merchant) = (try user(body), try body.wallet("merchant"))
            guard merchant == nil || merchant?.kind == .merchant else {
                throw AdminProblem.badRequest("merchant must be a wallet such as merchant:42")
            }
            guard !Erasure.isPseudonym(user.idBytes) else {
                throw AdminProblem.badRequest("\(user) is a pseudonym already")
            }
            let data = try data(of: user, runner)
            do {
                let erased = try await data.erase(merchant: merchant)
                AdminAction.describe(subject: erased.pseudonym)
                return AdminJSON.response(value(erased, runner.options))
            } catch { throw problem(error) }
        }
    }

    private static func user(_ body: AdminBody) throws -> UserName {
        let text = try body.text("user")
        guard let user = UserName(text ?? "") else { throw AdminProblem.badRequest(UserName.rule) }
        return user
    }

    private static func data(of user: UserName, _ runner: NodeRunner) throws -> UserData {
        guard let store = try AdminRepair.sharedStore(runner.options) else {
            throw AdminProblem(
                status: .notFound, code: "no-store",
                detail: "exporting or erasing a user needs one store that all nodes share")
        }
        return UserData(user, store: store, runner)
    }

    private static func problem(_ error: any Error) -> AdminProblem {
        if error is UserExport.TooLarge {
            return AdminProblem(
                status: .unprocessableContent, code: "too-large",
                detail:
                    "the user has more than \(UserExport.rowLimit) rows; query the store's views")
        }
        return switch error as? UserData.Failure {
        case .inUse:
            AdminProblem(
                status: .conflict, code: "in-use", detail: "the user cannot be erased yet: \(error)"
            )
        case .unfinished:
            AdminJSON.problem(
                .tryAgain, "the erasure has stopped part of the way: \(error); run it again")
        case .unavailable, nil: AdminJSON.problem(.tryAgain, "nothing was changed: \(error)")
        }
    }

    private static func value(_ erased: UserData.Erased, _ options: NodeOptions) -> Value {
        let rows = erased.rows.sorted { $0.key < $1.key }
        let journals = options.cluster?.nodes.map { "node \($0.name)" } ?? [options.dataDirectory]
        return .map([
            .init("pseudonym", .text(erased.pseudonym)),
            .init("rows", .map(rows.map { .init($0.key, .integer(Int64($0.value))) })),
            .init("sanctions", .array(erased.sanctions)),
            .init("pools", .array(erased.poolsInMemory.map(Value.text))),
            .init("journals", .array(journals.map(Value.text))),
            .init("exports", .array(erased.exports.map(Value.text))),
        ])
    }
}
