import EdgeMachine
import EdgeServer
import EdgeTypes
import Hummingbird
import JSON
import NodeRuntime
import PersonalData
import UserRequests

/// `/v1/user-data`: exports and erases a user. The id is in the body, so that no log of URLs has it.
enum AdminUserData {
    static func add(to routes: AdminRoutes, _ runner: NodeRunner) {
        routes.add(AdminAPI.exportUser.operation) { request, _ in
            let data = try await data(of: user(AdminBody(request, keys: ["user"])), runner)
            do { return try Export(value: await data.export()).response() } catch {
                throw problem(error)
            }
        }
        routes.serve(AdminAPI.eraseUser) { request, _ in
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
                return try reply(erased, runner.options)
            } catch { throw problem(error) }
        }
    }

    private static func user(_ body: AdminBody) throws -> UserName {
        let text = try body.text("user") ?? ""
        guard let user = UserName(text) else { throw AdminProblem.badRequest(UserName.rule) }
        if let problem = UserName.paddingProblem(text) { throw AdminProblem.badRequest(problem) }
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

    private static func reply(_ erased: UserData.Erased, _ options: NodeOptions) throws
        -> ErasureReply
    {
        let journals = options.cluster?.nodes.map { "node \($0.name)" } ?? [options.dataDirectory]
        let sanctions = try erased.sanctions.map { fact -> ErasureReply.Sanction in
            let fields = try CoreAnswer.body(fact).fields()
            let untilMs: UnixMs? = if case .integer(let ms)? = fields["until"] { ms } else { nil }
            return .init(type: fields.text("type"), room: fields.text("room"), until: untilMs)
        }
        return ErasureReply(
            pseudonym: erased.pseudonym, rows: erased.rows, sanctions: sanctions,
            pools: erased.poolsInMemory, journals: journals, exports: erased.exports)
    }

    /// Its schema follows from the store's tables.
    struct Export: ReplyPart {
        var value = Value.null

        static var schema: Schema {
            let tables = UserExport.tables.map { table -> Schema.Field in
                let columns = table.columns.map { name, kind -> Schema.Field in
                    .required(JSONWriter.key(name), .orNull(kind == .integer ? .integer : .text))
                }
                return .required(JSONWriter.key(table.name), .list(.object(name: nil, columns)))
            }
            let restriction: [Schema.Field] = [
                .required("type"), .optional("room"), .optional("user"),
                .optional("until", .orNull(.integer)),
            ]
            let others: [Schema.Field] = [
                .required("user"), .optional("exportedBefore", .integer),
                .required("restrictions", .list(.object(name: "Restriction", restriction))),
            ]
            return .object(name: "UserExport", others + tables)
        }
    }
}
