import EdgeMachine
import EdgeMemory
import EdgeServer
import EdgeTypes
import EdgeWire
import Foundation
import HTTPTypes
import Hummingbird
import Pools
import Quantities

/// Reads the arguments of a `PoolCommand` from a request's path, query, headers and body.
struct AdminPoolRequest {
    /// The body, or the query of a GET.
    let fields: AdminBody
    private let declaration: PoolDeclaration
    /// Both are nil for the stored body of an approval.
    private var request: Hummingbird.Request?
    private var context: BasicRequestContext?

    /// A command that takes nothing from the body ignores it.
    init(
        _ declaration: PoolDeclaration, _ request: Hummingbird.Request,
        _ context: BasicRequestContext
    ) async throws {
        self.declaration = declaration
        self.request = request
        self.context = context
        let keys = Self.bodyKeys(of: declaration)
        guard keys.isEmpty else {
            fields = try await AdminBody(request, keys: keys)
            return
        }
        var texts: [String: String] = [:]
        for argument in declaration.arguments(in: .query) {
            guard let text = request.uri.queryParameters[argument.key[...]] else { continue }
            // An empty value means none, except where it should be one of some words.
            let isChoice = if case .choice = argument.type { true } else { false }
            if isChoice || !text.isEmpty { texts[argument.key] = String(text) }
        }
        fields = AdminBody(texts: texts)
    }

    /// Reads only a body, so that `arguments` has no pool from the path.
    init(_ declaration: PoolDeclaration, body: [UInt8]) throws {
        self.declaration = declaration
        fields = try AdminBody(json: body, keys: Self.bodyKeys(of: declaration))
    }

    private static func bodyKeys(of declaration: PoolDeclaration) -> Set<String> {
        Set(declaration.arguments(in: .body).map(\.key) + declaration.otherKeys)
    }

    /// True for a named account, and for a browser. A token alone is a back end's.
    var isFromStaff: Bool { AdminCaller.current.account != nil || header("Origin") != nil }

    /// The name that the journal keeps with a change.
    var actor: Text64 { header("X-Actor").flatMap { Text64($0.utf8) } ?? "admin" }

    /// For a dry run of `pool apply`: what the file's earlier new pools take from this pool's wallet,
    /// and how many of them join its room. They are in the query.
    func earlierInFile() throws -> (fen: Fen, pools: Int64)? {
        guard let fen = request?.query("earlierFen") else { return nil }
        let query = AdminBody(texts: [
            "earlierFen": fen, "earlierPools": request?.query("earlierPools") ?? "0",
        ])
        return (
            try query.integer("earlierFen", in: 0...Limits.amountFen) ?? 0,
            try query.integer("earlierPools", in: 0...1_000_000) ?? 0
        )
    }

    func arguments() throws -> PoolArguments {
        var given = PoolArguments()
        for argument in declaration.arguments where declaration.place(of: argument) != .path {
            try blaming(argument) {
                guard try read(argument, into: &given) || !argument.spec.isRequired else {
                    throw AdminProblem.badRequest(declaration.missingArgumentText)
                        .at(argument.key, .required)
                }
            }
        }
        guard let context else { return given }
        for argument in declaration.arguments(in: .path) {
            if argument.type == .order {
                given.order = try order(inPathOf: context)
            } else {
                given.pool = try Self.pool(inPathOf: context)
            }
        }
        return given
    }

    /// Only the commands that set a pool's terms name the field of a problem.
    private func blaming(_ argument: PoolArgument, _ read: () throws -> Void) throws {
        do {
            try AdminProblem.reading(argument.type == .pool ? "id" : argument.key, read)
        } catch var problem as AdminProblem {
            if !declaration.setsTerms { problem.fault = nil }
            throw problem
        }
    }

    static func pool(inPathOf context: BasicRequestContext) throws -> Text64 {
        let raw = try context.parameters.require("id")
        let id = raw.removingPercentEncoding ?? raw
        guard let name = Text64(id.utf8), !name.isEmpty else {
            throw invalid("the id", id, "1-64 of A-Z a-z 0-9 . _ : -")
        }
        return name
    }

    private func order(inPathOf context: BasicRequestContext) throws -> OrderID {
        guard let order = OrderID(text: try context.parameters.require("id")) else {
            throw AdminProblem(status: .notFound, code: "not-found", detail: "no such order")
        }
        return order
    }

    /// - Returns: false if the request lacks the argument.
    private func read(_ argument: PoolArgument, into given: inout PoolArguments) throws -> Bool {
        let key = argument.key
        if let option = declaration.cleared(by: try? fields.text(key), of: argument) {
            given.cleared.append(option)
            return true
        }
        // Nil if there is no value to store.
        let stored: Void? =
            switch argument.type {
            case .pool: try fields.text64(key).map { given.pool = $0 }
            case .order: preconditionFailure("an order's id is in the path")
            case .note: try note(key).map { given.note = $0 }
            case .items: try list(key, CartItem.list).map { given.items = $0 }
            case .amounts: try list(key, CartItem.amounts).map { given.amounts = $0 }
            case .tags: try list(key, UserTags.init(list:)).map { given.tags = $0 }
            case .otherCart: try cart(key).map { given.otherCart = $0 }
            case .user where declaration.place(of: argument) == .body:
                try fields.text(key).map { given.user = try AdminUser.named(Array($0.utf8)) }
            case .user: try request.flatMap { try AdminUser.inQuery($0) }.map { given.user = $0 }
            case .region: try fields.text64(key).map { given.region = RegionKey.of($0) }
            case .request(isHeader: true): try idempotencyKey().map { given.requestHash = $0 }
            case .request(isHeader: false): try requestHash(key).map { given.requestHash = $0 }
            case .refundID: try fields.requestID(key).map { given.refundID = $0 }
            case .payment: try fields.text64(key).map { given.payment = $0 }
            case .wallet: try fields.wallet(key).map { given.wallet = $0 }
            case .feeWallet: try fields.wallet(key).map { given.feeWallet = $0 }
            case .count(let field, _, let range):
                try fields.integer(key, in: range).map { given.set(field, to: $0) }
            case .fen(let field, _): try fields.money(key).map { given.set(field, to: $0) }
            case .seconds(let field):
                try fields.seconds(key, in: 1...(Limits.holdMs / 1_000))
                    .map { given.set(field, to: $0 * 1_000) }
            case .opens: try fields.time(key, as: .opening).map { given.set(.opensMs, to: $0) }
            case .closes: try fields.time(key, as: .closing).map { given.set(.closesMs, to: $0) }
            case .slices: try slices(key).map { given.set(.slices, to: $0) }
            case .seed: try seed(key).map { given.seed = $0 }
            case .regions where fields.namesAllRegions(key): given.hasAllRegions = true
            case .regions: try fields.regions(key).map { given.regions = $0 }
            case .tiers: try tiers(key).map { given.tiers = $0 }
            case .tag(let option), .name(let option):
                try filled(key).map { given.texts[option] = $0 }
            case .cursor: try cursor(key).map { given.cursor = $0 }
            case .choice(let choice):
                try index(of: argument, in: choice.words).map { given.choose(choice, at: $0) }
            }
        return stored != nil
    }

    // MARK: Values

    private func header(_ name: String) -> String? {
        HTTPField.Name(name).flatMap { request?.headers[$0] }
    }

    /// The hash of the header's value.
    private func idempotencyKey() throws -> UInt64? {
        guard let text = header("Idempotency-Key") else { return nil }
        let key = Array(text.unquoted.utf8)
        guard (1...EdgeWire.RequestID.maximumBytes).contains(key.count) else {
            throw AdminProblem.badRequest(
                "Idempotency-Key has \(key.count) bytes; it must have 1 to 255")
        }
        return key.withUnsafeBytes { Hash64.bytes($0) }
    }

    private func requestHash(_ key: String) throws -> UInt64? {
        guard let id = try fields.text(key) else { return nil }
        guard let hash = Array(id.utf8).withUnsafeBytes({ EdgeWire.RequestID.hash($0) }) else {
            throw AdminProblem.badRequest("\(key) must be \(EdgeWire.RequestID.rule)")
        }
        return hash
    }

    private func note(_ key: String) throws -> OrderNote? {
        guard let text = try fields.text(key), !text.isEmpty else { return nil }
        guard let note = OrderNote(text.utf8) else {
            throw AdminProblem.badRequest("\(key) must be \(OrderNote.rule)")
        }
        return note
    }

    /// A text of parts with commas between them, as RESP has it.
    private func list<Parts>(_ key: String, _ read: (UnsafeRawBufferPointer) throws -> Parts) throws
        -> Parts?
    {
        guard let text = try fields.text(key) else { return nil }
        do { return try Array(text.utf8).withUnsafeBytes(read) } catch let refusal as RESPRefusal {
            throw AdminProblem.badRequest(refusal.text)
        }
    }

    private func cart(_ key: String) throws -> OrderID? {
        guard let text = try fields.text(key) else { return nil }
        guard let cart = OrderID(text: text) else { throw Self.invalid(key, text, "a cart's id") }
        return cart
    }

    private func slices(_ key: String) throws -> Int64? {
        if (try? fields.text(key))?.lowercased() == "auto" { return nil }
        return try fields.integer(key, in: 0...Int64(UInt32.max))
    }

    private func seed(_ key: String) throws -> Bits256? {
        guard let text = try fields.text(key) else { return nil }
        guard let seed = Bits256(hex: text) else {
            throw AdminProblem.badRequest("\(key) must be 64 hexadecimal digits")
        }
        return seed
    }

    private func tiers(_ key: String) throws -> [Tier]? {
        guard let text = try fields.text(key) else { return nil }
        guard let tiers = Tier.list(text) else { throw Self.invalid(key, text, Tier.rule) }
        return tiers
    }

    /// An empty restriction would open the pool to everyone.
    private func filled(_ key: String) throws -> String? {
        let text = try fields.text(key)
        guard text != "" else {
            throw AdminProblem.badRequest("\(key) is empty; give a value, or leave it out")
                .at(key, .required)
        }
        return text
    }

    private func cursor(_ key: String) throws -> Text64? {
        guard let text = try fields.text(key) else { return nil }
        guard let cursor = Text64(text.utf8) else {
            throw Self.invalid(key, text, "0 or the cursor of the previous page")
        }
        return cursor
    }

    /// An unknown word for a required choice counts as missing: that error lists the words too.
    private func index(of argument: PoolArgument, in words: [String]) throws -> Int? {
        guard let text = try fields.text(argument.key) else { return nil }
        let index = words.firstIndex(of: text)
        guard index != nil || argument.spec.isRequired else {
            throw Self.invalid(argument.key, text, words.listed(with: "or"))
        }
        return index
    }

    private static func invalid(_ what: String, _ text: String, _ need: String) -> AdminProblem {
        .badRequest("\(what) must be \(need), not \(QuantityError.quoted(text))")
    }
}
