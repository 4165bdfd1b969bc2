import EdgeMemory
import EdgeServer
import EdgeStores
import EdgeTypes
import EdgeWire
import Foundation
import HTTPTypes
import Hummingbird
import Quantities

/// `/v1/rains` and `/v1/stock`: operators' commands on pools.
enum AdminPools {
    static func add(to router: RouterGroup<BasicRequestContext>, _ runner: NodeRunner) {
        for family in [PoolFamily.rain, .stock] {
            let api = AdminPoolAPI(runner: runner, family: family)
            let group = router.group(family == .rain ? "v1/rains" : "v1/stock")
            group.post { request, _ in try await api.create(request) }
            group.get { request, _ in try await api.list(request) }
            group.get(":id") { request, context in
                try await api.ask(.poolInfo, request, context)
            }
            group.patch(":id") { request, context in try await api.alter(request, context) }
            group.get(":id/claims") { request, context in try await api.claims(request, context) }
            group.post(":id/:action") { request, context in try await api.act(request, context) }
        }
    }
}

struct AdminPoolAPI: Sendable {
    let runner: NodeRunner
    let family: PoolFamily

    private typealias Body = AdminBody
    typealias Incoming = Hummingbird.Request
    typealias Core = EdgeTypes.Request

    private static let resolutions: [String: Resolution] = [
        "release": .release, "return": .retire,
    ]
    private static let actorField = HTTPField.Name("X-Actor")

    private func ticketless(
        _ operation: EdgeTypes.Operation, _ name: Text64, requestHash: UInt64 = 0,
        quantity: Int64 = 0
    ) -> Core {
        Core(
            ticket: Ticket(core: 0, generation: 0, connection: 0, position: 0),
            operation: operation, family: family, pool: PoolKey.of(family, name),
            quantity: quantity, requestHash: requestHash)
    }

    private func actor(_ request: Incoming) -> Text64 {
        guard let name = Self.actorField, let text = request.headers[name],
            let actor = Text64(text.utf8)
        else { return "admin" }
        return actor
    }

    private func name(_ context: BasicRequestContext) throws -> Text64 {
        let raw = try context.parameters.require("id")
        let id = raw.removingPercentEncoding ?? raw
        guard let name = Text64(id.utf8), !name.isEmpty else {
            throw Self.invalid("the id", id, "1-64 of A-Z a-z 0-9 . _ : -")
        }
        return name
    }

    /// Hash of the `Idempotency-Key`; 0 where there is none.
    private func key(_ request: Incoming) throws -> UInt64 {
        guard let field = HTTPField.Name("Idempotency-Key"), let text = request.headers[field]
        else { return 0 }
        let key = Array(text.unquoted.utf8)
        guard (1...EdgeWire.RequestID.maximumBytes).contains(key.count) else {
            throw AdminProblem.badRequest(
                "Idempotency-Key has \(key.count) bytes; it must have 1 to 255")
        }
        return key.withUnsafeBytes { Hash64.bytes($0) }
    }

    func ask(
        _ operation: EdgeTypes.Operation, _ request: Incoming, _ context: BasicRequestContext
    ) async throws -> Response {
        let core = ticketless(operation, try name(context))
        // Questions bear no actor: another node would not take one that does.
        let payload = Payload.actor(actor(request))
        return try AdminJSON.response(
            await runner.ask(core, payload: operation.takes(payload) ? payload : nil))
    }

    // MARK: Creation

    func create(_ request: Incoming) async throws -> Response {
        let body = try await AdminBody(
            request,
            keys: family == .rain
                ? [
                    "id", "amount", "count", "kind", "min", "max", "opens", "closes", "limit",
                    "slices", "seed", "durability", "regions", "from", "dryRun",
                ]
                : [
                    "sku", "units", "limit", "hold", "price", "opens", "closes", "slices",
                    "durability", "regions", "dryRun",
                ])
        let draft = try family == .rain ? rain(body) : stock(body)
        AdminAction.describe(creating: draft.name.description, isDryRun: try body.flag("dryRun"))
        switch PoolSeed.definition(of: draft, profile: runner.shared.settings.profile) {
        case .failure(let refusal): throw AdminProblem.badRequest(refusal.text)
        case .success(let definition):
            let isDryRun = try body.flag("dryRun")
            if isDryRun, try await !exists(draft.name) {
                var resolved = draft
                resolved.terms = draft.terms.resolved(
                    from: UnixMs(Date().timeIntervalSince1970 * 1_000))
                if let text = resolved.refusal { throw AdminProblem.badRequest(text) }
                return Self.response(outcome: "created")
            }
            // To create what exists changes nothing: it is compared.
            let answer = try AdminJSON.response(
                await runner.ask(
                    ticketless(.poolCreate, draft.name),
                    payload: .definition(definition, actor: actor(request))))
            return isDryRun ? Self.response(outcome: "unchanged") : answer
        }
    }

    private static func response(outcome: String) -> Response {
        AdminJSON.response(.map([.init("outcome", .text(outcome))]))
    }

    private func exists(_ name: Text64) async throws -> Bool {
        switch await runner.ask(ticketless(.poolInfo, name), payload: nil) {
        case .error(.noRain, _), .error(.noStock, _): return false
        case .error(let code, let detail): throw AdminJSON.problem(code, detail)
        case .ok, .body, .outcome, .grab, .reserve: return true
        }
    }

    private func rain(_ body: AdminBody) throws -> PoolDraft {
        guard let id = try body.text64("id"), let amount = try body.money("amount"),
            let count = try body.integer("count")
        else { throw AdminProblem.badRequest("id, amount and count are required") }
        var draft = PoolDraft(rain: id, amountFen: amount, packets: count)
        if let kind = try body.text("kind") {
            guard let known = PoolKind.allCases.first(where: { "\($0)" == kind }), known != .stock
            else { throw Self.invalid("kind", kind, "spread, luck or equal") }
            draft.kind = known
        }
        draft.minFen = try body.money("min") ?? draft.minFen
        draft.maxFen = try body.money("max") ?? 0
        draft.funder = try body.wallet("from")
        if let seed = try body.text("seed") { draft.seed = try Self.seed(seed) }
        try common(body, &draft)
        return draft
    }

    private func stock(_ body: AdminBody) throws -> PoolDraft {
        guard let sku = try body.text64("sku"), let units = try body.integer("units") else {
            throw AdminProblem.badRequest("sku and units are required")
        }
        var draft = PoolDraft(stock: sku, units: units, priceFen: try body.money("price") ?? 0)
        if let hold = try body.seconds("hold", in: 1...(Limits.holdMs / 1_000)) {
            draft.holdMs = hold * 1_000
        }
        try common(body, &draft)
        return draft
    }

    private func common(_ body: AdminBody, _ draft: inout PoolDraft) throws {
        draft.terms.opensMs = try body.time("opens", as: .opening) ?? 0
        draft.terms.closesMs = try body.time("closes", as: .closing) ?? 0
        draft.terms.limit = try Self.small(body, "limit") ?? 1
        if (try? body.text("slices"))?.lowercased() != "auto" {
            draft.slices = try Self.small(body, "slices") ?? 0
        }
        draft.regions = try body.regions()
        if let text = try body.text("durability") {
            guard let known = Durability.allCases.first(where: { "\($0)" == text }) else {
                throw Self.invalid("durability", text, "memory, journal or replicated")
            }
            draft.durability = known
        }
    }

    private static func invalid(_ what: String, _ text: String, _ need: String) -> AdminProblem {
        .badRequest("\(what) must be \(need), not \(QuantityError.quoted(text))")
    }

    private static func small(_ body: AdminBody, _ key: String) throws -> UInt32? {
        try body.integer(key, in: 0...Int64(UInt32.max)).map { UInt32($0) }
    }

    static func seed(_ hex: String) throws -> Bits256 {
        guard let bits = Bits256(hex: hex) else {
            throw AdminProblem.badRequest("seed must be 64 hexadecimal digits")
        }
        return bits
    }

    // MARK: Changes

    func alter(_ request: Incoming, _ context: BasicRequestContext) async throws -> Response {
        let body = try await AdminBody(
            request,
            keys: family == .rain
                ? ["opens", "closes", "limit"] : ["opens", "closes", "limit", "price", "hold"])
        let requestHash = try key(request)
        guard requestHash != 0 else {
            throw AdminProblem.badRequest(
                "send an Idempotency-Key header, so that a retry is not applied twice")
        }
        var core = ticketless(.poolAlter, try name(context), requestHash: requestHash)
        if let price = try body.money("price") {
            guard price >= 0 else { throw Self.invalid("price", "\(price)", "0 or more") }
            core.amountFen = price
        }
        core.quantity = (try body.seconds("hold", in: 1...(Limits.holdMs / 1_000)) ?? 0) * 1_000
        let payload = Payload.alteration(
            opensMs: try body.time("opens", as: .opening),
            closesMs: try body.time("closes", as: .closing),
            limit: try Self.small(body, "limit"), actor: actor(request))
        return try AdminJSON.response(await runner.ask(core, payload: payload))
    }

    private func withdraw(_ request: Incoming, _ context: BasicRequestContext) async throws
        -> Response
    {
        let body = try await AdminBody(request, keys: ["units"])
        let requestHash = try key(request)
        guard requestHash != 0, let units = try body.integer("units", in: 1...Limits.unitsPerPool)
        else {
            throw AdminProblem.badRequest(
                "a withdrawal needs units in the body and an Idempotency-Key header")
        }
        let core = ticketless(
            .poolWithdraw, try name(context), requestHash: requestHash, quantity: units)
        let answer = await runner.ask(core, payload: .actor(actor(request)))
        guard case .body(let taken) = answer else { return try AdminJSON.response(answer) }
        return AdminJSON.response(.map([.init("withdrawn", taken)]))
    }

    func act(_ request: Incoming, _ context: BasicRequestContext) async throws -> Response {
        let action = try context.parameters.require("action")
        switch action {
        case "warm": return try await ask(.poolWarm, request, context)
        case "pause": return try await ask(.poolPause, request, context)
        case "resume": return try await ask(.poolResume, request, context)
        case "close": return try await ask(.poolClose, request, context)
        case "refill" where family == .stock:
            let body = try await AdminBody(request, keys: ["units"])
            let requestHash = try key(request)
            guard requestHash != 0, let units = try body.integer("units") else {
                throw AdminProblem.badRequest(
                    "a refill needs units in the body and an Idempotency-Key header")
            }
            let core = ticketless(
                .poolRefill, try name(context), requestHash: requestHash, quantity: units)
            return try AdminJSON.response(
                await runner.ask(core, payload: .actor(actor(request))))
        case "withdraw" where family == .stock: return try await withdraw(request, context)
        case "resolve":
            let body = try await AdminBody(request, keys: ["resolution"])
            let requestHash = try key(request)
            guard requestHash != 0, let word = try body.text("resolution"),
                let resolution = Self.resolutions[word]
            else {
                throw AdminProblem.badRequest(
                    "resolve needs \"resolution\": \"release\" or \"return\" in the body, "
                        + "and an Idempotency-Key header")
            }
            let core = ticketless(
                .poolResolve, try name(context), requestHash: requestHash,
                quantity: Int64(resolution.rawValue))
            return try AdminJSON.response(
                await runner.ask(core, payload: .actor(actor(request))))
        default:
            throw AdminProblem(
                status: .notFound, code: "not-found",
                detail: "unknown action \(QuantityError.quoted(action)); use warm, pause, resume, "
                    + (family == .stock ? "close, refill, withdraw or resolve" : "close or resolve")
            )
        }
    }

    // MARK: Reading

    func list(_ request: Incoming) async throws -> Response {
        let query = request.uri.queryParameters
        let cursor = query["cursor"].map(String.init) ?? "0"
        guard let after = Text64(cursor == "0" ? [] : Array(cursor.utf8)) else {
            throw Self.invalid("cursor", cursor, "0 or the cursor of the previous page")
        }
        var state: PoolState?
        if let text = query["state"] {
            guard
                let known = (0...4).compactMap({ PoolState(rawValue: $0) })
                    .first(where: { "\($0)" == text })
            else {
                throw Self.invalid(
                    "state", String(text), "scheduled, open, paused, closing or closed")
            }
            state = known
        }
        let count = try Body.count(inQuery: "count", of: request) ?? 100
        return try AdminJSON.response(
            await runner.ask(
                ticketless(.poolList, Text64(), quantity: count),
                payload: .listing(after: after, state: state)))
    }

    /// A user's claims from memory, or all of them, page by page, from the store.
    func claims(_ request: Incoming, _ context: BasicRequestContext) async throws -> Response {
        let name = try name(context)
        if let user = try AdminUser.inQuery(request) {
            var core = ticketless(family == .rain ? .claims : .orders, name)
            if case .number(let number) = user { core.user = number }
            return try AdminJSON.response(
                await runner.ask(core, payload: user.text.map { .user($0, nil) }))
        }
        guard family == .rain else {
            throw AdminProblem.badRequest("a SKU's orders are listed by user; add ?user=ID")
        }
        let after = try Body.count(inQuery: "cursor", of: request) ?? 0
        let rows = try await AdminHistory.read(request, runner) { history in
            try history.claims(ofPool: name.description, after: after)
        }
        let values = rows.map { row in
            Value.array([
                .text(row.userText ?? String(row.user)), .integer(row.packet),
                .integer(row.amountFen),
                .integer(row.grantedMs),
            ])
        }
        return AdminJSON.response(
            .map([
                .init("cursor", rows.last.map { .integer($0.grantID) } ?? .null),
                .init("claims", .array(values)),
            ]))
    }
}

extension Bits256 {
    /// - Parameter hex: exactly 64 hexadecimal digits, the first byte first.
    public init?(hex: String) {
        let digits = Array(hex.utf8)
        guard digits.count == 64 else { return nil }
        var words: [UInt64] = [0, 0, 0, 0]
        for index in 0..<32 {
            let pair = String(decoding: digits[(index * 2)..<(index * 2 + 2)], as: UTF8.self)
            guard pair.allSatisfy(\.isHexDigit), let byte = UInt8(pair, radix: 16) else {
                return nil
            }
            words[index / 8] |= UInt64(byte) << (UInt64(index % 8) * 8)
        }
        self.init(words[0], words[1], words[2], words[3])
    }
}
