import EdgeMachine
import Pools

/// The admin API's routes of the declared commands.
extension APIOperation {
    static var commands: [Self] {
        AdminPools.declarations.map { Self(pool: $0) } + AdminCommands.specs.map { Self($0) }
    }

    private init(_ spec: CommandSpec) {
        self.init(replyOf: spec)
        let needsRequestID = !spec.mayLackRequestID
        for argument in spec.arguments {
            let isAmount =
                argument.kind == .text
                && ["fen", "fen|off", "n|off"].contains(argument.placeholder)
            let field = Schema.Field(
                name: argument.name, schema: isAmount ? Self.quantity : Self.schema(argument.kind),
                isRequired: argument.isRequired && (needsRequestID || argument.kind != .request),
                help: argument.help)
            if spec.isInPath(argument) {
                pathParameters.append(.required(field.name, field.schema, field.help))
            } else if spec.isReadOnly {
                query.append(field)
            } else {
                body.append(field)
            }
        }
    }

    private init(pool declaration: PoolDeclaration) {
        let command = PoolCommand.allCases.first { $0.spec.name == declaration.spec.name }
        self.init(replyOf: declaration.spec)
        for argument in declaration.arguments {
            let field = Schema.Field(
                name: argument.key, schema: Self.schema(argument),
                isRequired: argument.spec.isRequired && command != .rainClaims, help: argument.help)
            switch declaration.place(of: argument) {
            case .path: pathParameters.append(.required("id", .text(upTo: 64)))
            case .header: headers.append(.required("Idempotency-Key", .text(upTo: 255)))
            case .query: query.append(field)
            case .body: body.append(field)
            }
        }
        if declaration.otherKeys.contains("title") {
            body.append(.optional("title", .text, "Its title."))
        }
        if command?.createsPool == true, case .json(let created) = reply {
            let help = "Create nothing, and reply with the outcome created or unchanged."
            body.append(.optional("dryRun", .boolean, help))
            body.append(.optional("attach", .text, "A room that announces it."))
            reply = .json(
                .anyOf([created, Schema(.map("DryRun", [.outcome("created", "unchanged")]))]))
        }
        if command == .rainClaims {
            summary += " Without a user, lists a page of all claims from the store."
            query += [.optional("cursor", .integer), AdminHistory.seen]
        }
    }

    private init(replyOf spec: CommandSpec) {
        let schema: Schema =
            switch spec.reply {
            case .ok: Done.objectSchema
            case .value(let field): Schema(.map(spec.replyName, [field]))
            case .array(let fields), .map(let fields): Schema(.map(spec.replyName, fields))
            case .plain(let type): Schema(type)
            case .custom:
                preconditionFailure("\(spec.name) has a route, so it must declare its reply")
            }
        self.init(
            method: spec.route.method, path: spec.route.path, summary: spec.help,
            reply: .json(schema), id: spec.identifier, tag: spec.group)
        if case .object(_, let fields) = schema {
            replyHelp = "A JSON object with \(fields.map(\.name).joined(separator: ", "))."
        }
    }

    /// A quantity is a number, or a string with a unit.
    private static let quantity = Schema.oneOf([.integer, .text])

    private static func schema(_ kind: CommandSpec.Argument.Kind) -> Schema {
        switch kind {
        case .id, .label, .user, .request, .text: .text
        case .json: .anything
        case .choice(let words): .choice(words)
        case .number(let range): .integer(atLeast: Int64(range.lowerBound))
        }
    }

    private static func schema(_ argument: PoolArgument) -> Schema {
        switch argument.type {
        case .pool, .order, .user, .region, .request, .refundID, .payment, .wallet, .feeWallet,
            .seed, .cursor, .tiers, .tag, .name, .note, .items, .amounts, .otherCart, .tags:
            .text
        case .count, .fen, .seconds, .opens, .closes, .slices: quantity
        case .regions: .oneOf([.scalar("object"), .text])
        case .choice(let choice): .choice(choice.words)
        }
    }
}
