import Coordinator
import EdgeMachine
import EdgeMemory
import EdgeServer
import EdgeTypes
import Foundation
import HTTPTypes
import Hummingbird
import JSON
import NodeRuntime
import Pools
import Rooms
import Wallets

/// The routes of the commands of rooms and of the domains on the log. Pools' are in `AdminPools`.
enum AdminCommands {
    static let specs = RoomCommand.allCases.map(\.spec) + DomainCommands.all.map(\.spec)

    static func add(to router: RouterGroup<BasicRequestContext>, _ runner: NodeRunner) {
        for command in RoomCommand.allCases {
            add(command.spec, to: router) { arguments in
                let call = try command.call(arguments, settings: runner.options.rooms)
                if command == .attach || command == .detach {
                    let family: PoolFamily = arguments.text("kind") == "rain" ? .rain : .stock
                    let pool = PoolName(family, arguments.text("id") ?? "")
                    try await AdminSpending(runner).checkDisplay(of: pool)
                }
                return try await AdminLimits(runner).run(
                    amount: { try await AdminAmounts(runner).fen(of: command.spec, arguments) },
                    { await runner.ask(call).named(as: command.spec.reply) })
            }
        }
        for command in DomainCommands.all {
            add(command.spec, to: router) { arguments in
                if AdminCaller.current.account != nil {
                    try await lookUp(command.spec, arguments, runner)
                }
                if command.inListener == .events, arguments.waitMs > 0,
                    let feed = runner.shared.settings.events
                {
                    return await ClientDeparture.cancelling { await feed.read(arguments) }
                        .named(as: command.spec.reply)
                }
                if command.spec.name == "rain.draw" {
                    return try await draw(command, arguments, runner)
                }
                return try await AdminLimits(runner).run(
                    amount: { try await AdminAmounts(runner).fen(of: command.spec, arguments) },
                    check: { try await AdminPrechecks(runner).check(command.spec, arguments) },
                    { await runner.loops[0].ask(command, arguments).named(as: command.spec.reply) })
            }
        }
    }

    private static func draw(
        _ command: DeclaredCommand, _ given: CommandArguments, _ runner: NodeRunner
    )
        async throws -> CoreAnswer
    {
        try await BoundApprovals(runner).run(.draw, of: given.name("id")) { round in
            var arguments = given
            if let round, given["round"] == nil {
                var named = ["round": Array("\(round)".utf8), "actor": given.actor.bytes]
                for key in ["id", "request"] { named[key] = given[key] }
                arguments = try CommandArguments(command.spec, named: named)
            }
            return await runner.loops[0].ask(command, arguments).named(as: command.spec.reply)
        }
    }

    /// Finds what a person's command leaves unsaid, for the log and for the roles.
    private static func lookUp(_ spec: CommandSpec, _ given: CommandArguments, _ runner: NodeRunner)
        async throws
    {
        try await AdminSpending(runner).checkChange(spec, given)
        if spec.spending == .hold {
            let hold = await read(WalletCommand.holdInfo.declared, given.text("hold"), runner)
            AdminAction.describe(reply: hold)
        }
        if spec.spending == .orderRefund {
            let order = given.text("order")
            try await AdminSpending(runner).checkRefund(ofOrder: order, from: given.text("from"))
            guard let id = order.flatMap({ OrderID(text: $0) }) else { return }
            var query = PoolArguments()
            query.order = id
            AdminAction.describe(reply: await AdminPools.read(.orderInfo, query, runner))
        }
        if spec.spending == .paymentRefund {
            try await AdminSpending(runner).checkRefund(ofPayment: given.text("id"))
        }
    }

    /// Runs a command that takes one id.
    static func read(_ command: DeclaredCommand, _ id: String?, _ runner: NodeRunner) async
        -> CoreAnswer
    {
        guard let id,
            let arguments = try? CommandArguments(command.spec, words: [Array(id.utf8)])
        else { return .error(.badArgument, "the id is not valid") }
        return await runner.loops[0].ask(command, arguments).named(as: command.spec.reply)
    }

    private static func add(
        _ spec: CommandSpec, to router: RouterGroup<BasicRequestContext>,
        run: @escaping @Sendable (CommandArguments) async throws -> CoreAnswer
    ) {
        router.on(spec.route) { request, context in
            let given = try await arguments(of: spec, request, context)
            AdminAction.describe(spec, given)
            do {
                let checked = try CommandArguments(spec, named: given)
                try checked.checkUsers(of: spec)
                AdminDeadline.allow(waitMs: checked.waitMs)
                let answer = try await run(checked)
                AdminAction.describe(reply: answer)
                return try AdminJSON.response(answer)
            } catch let error as ArgumentError {
                throw AdminProblem.badRequest(error.description)
            }
        }
    }

    private static func arguments(
        of spec: CommandSpec, _ request: Hummingbird.Request, _ context: BasicRequestContext
    ) async throws -> [String: [UInt8]] {
        var given: [String: [UInt8]] = [:]
        let others = spec.arguments.filter { !spec.isInPath($0) }
        if spec.isReadOnly {
            for argument in others {
                let value = request.uri.queryParameters[argument.name[...]]
                if let value, !value.isEmpty { given[argument.name] = Array(value.utf8) }
            }
        } else {
            guard
                let body = try? await AdminDeadline.body(
                    of: request, upTo: 2 * AdminBody.limitBytes)
            else {
                throw AdminProblem(
                    status: .contentTooLarge, code: "too-large", detail: "the body exceeds 128 KiB")
            }
            given = try body.withUnsafeReadableBytes { try fields(of: $0, as: others) }
        }
        for argument in spec.arguments where spec.isInPath(argument) {
            guard let text = try context.parameters.require(argument.name).removingPercentEncoding
            else { throw AdminProblem.badRequest("\(argument.name) is not percent-encoded UTF-8") }
            given[argument.name] = Array(text.utf8)
        }
        if spec.recordsActor {
            let actor = HTTPField.Name("X-Actor").flatMap { request.headers[$0] } ?? ""
            given["actor"] = Array((actor.isEmpty ? "admin" : actor).utf8)
        }
        return given
    }

    /// A JSON argument keeps its bytes, so that numbers and the order of keys stay as they are.
    private static func fields(
        of body: UnsafeRawBufferPointer, as arguments: [CommandSpec.Argument]
    ) throws -> [String: [UInt8]] {
        if body.isEmpty { return [:] }
        guard let object = JSONSlice(validating: body), object.isObject else {
            throw AdminProblem.badRequest("the body must be a JSON object")
        }
        var given: [String: [UInt8]] = [:]
        try object.forEachField { (key, value) throws(AdminProblem) in
            let name = String(decoding: key.bytes ?? [], as: UTF8.self)
            guard let argument = arguments.first(where: { $0.name == name }) else {
                let known = arguments.map(\.name).joined(separator: ", ")
                throw .badRequest("unknown key \(name); the keys are: \(known)")
            }
            if argument.kind == .json || value.unsigned != nil && value.text == nil {
                given[name] = Array(value.bytes)
            } else if let text = value.text?.bytes {
                given[name] = text
            } else if !value.isNull {
                let isNumber = if case .number = argument.kind { true } else { false }
                throw .badRequest("\(name) must be \(isNumber ? "a whole number" : "a string")")
            }
        }
        return given
    }
}

extension RouterGroup<BasicRequestContext> {
    /// Adds the route of a declared command.
    func on(
        _ route: CommandSpec.Route,
        use handler: @escaping @Sendable (Hummingbird.Request, Context) async throws -> Response
    ) {
        guard let method = HTTPRequest.Method(route.method) else {
            preconditionFailure("the command has no route")
        }
        on(RouterPath(route.path), method: method, use: handler)
    }
}
