import EdgeLedger
import EdgeReconciler
import EdgeTypes
import Hummingbird
import NodeBasics
import NodeRuntime
import StoreQueries

/// `/v1/users/{user}/claims` and `/v1/users/{user}/orders`: the past, from the store or a replica of
/// it.
///
/// `seen=SHARD-SEQUENCE`, as events and claims are named, may be given several times: the answer is
/// not older than what the caller has seen.
enum AdminHistory {
    static func add(to router: RouterGroup<BasicRequestContext>, _ runner: NodeRunner) {
        router.get("v1/users/:user/claims") { request, context in
            let user = try AdminUser.inPath(context)
            let pool = request.uri.queryParameters["rain"].map(String.init)
            let limit = try limit(request)
            let (rows, exported) = try await readNotingExports(request, runner) { history in
                try history.claims(of: user.storedNumber, text: user.text, pool: pool, limit: limit)
            }
            return AdminJSON.response(.map([.init("claims", .array(rows.map(value)))] + exported))
        }
        router.get("v1/users/:user/orders") { request, context in
            let user = try AdminUser.inPath(context)
            let limit = try limit(request)
            let (rows, exported) = try await readNotingExports(request, runner) { history in
                try history.withTrueAmounts(
                    history.orders(of: user.storedNumber, text: user.text, limit: limit),
                    accountID: runner.accountID)
            }
            return AdminJSON.response(
                .map([.init("orders", .array(rows.map { value($0, namesUser: false) }))] + exported)
            )
        }
    }

    /// One page of all claims of a rain, after the query's `cursor`.
    static func claims(ofRain rain: Text64, _ request: Request, _ runner: NodeRunner) async throws
        -> Response
    {
        let after = try AdminBody.count(inQuery: "cursor", of: request) ?? 0
        let (rows, exported) = try await readNotingExports(request, runner) { history in
            try history.claims(ofPool: rain.description, after: after)
        }
        let values = rows.map { row in
            Value.array([
                .text(row.userText ?? String(row.user)), .integer(row.packet),
                .integer(row.amountFen), .integer(row.grantedMs),
            ])
        }
        return AdminJSON.response(
            .map(
                [
                    .init("cursor", rows.last.map { .integer($0.grantID) } ?? .null),
                    .init("claims", .array(values)),
                ] + exported))
    }

    /// As `read`, with the fields that say which rows may be in export files, or lost in gaps.
    static func readNotingExports<T: Sendable>(
        _ request: Request, _ runner: NodeRunner,
        _ body: @escaping @Sendable (StoreHistory) throws -> T
    ) async throws -> (T, [Value.Field]) {
        let (found, beforeMs, gaps) = try await read(request, runner) {
            (try body($0), try $0.exportedBeforeMs(), try $0.gaps())
        }
        var notes = [Value.Field("exported_before", beforeMs.map(Value.integer) ?? .null)]
        if !gaps.isEmpty { notes.append(.init("gaps", .array(gaps.map { .text($0.description) }))) }
        return (found, notes)
    }

    /// Asks the store, in a thread that may block.
    static func read<T: Sendable>(
        _ request: Request, _ runner: NodeRunner,
        _ body: @escaping @Sendable (StoreHistory) throws -> T
    ) async throws -> T {
        guard let history = runner.history else {
            throw AdminProblem(
                status: .notFound, code: "no-store", detail: "this node has no store")
        }
        let seen = try request.uri.queryParameters.getAll("seen").map { text in
            let parts = text.split(separator: "-")
            guard parts.count == 2, let shard = ShardID(parts[0]), Int(shard) < Limits.shards,
                let sequence = UInt64(parts[1]), sequence < 1 << 48
            else { throw AdminProblem.badRequest("seen is SHARD-SEQUENCE") }
            return EntryID.of(shard: shard, sequence: sequence)
        }
        do {
            return try await BackgroundThread.run { try history.read(seen: seen, body) }
        } catch let error as StoreError {
            // That includes a new node's store, which has no tables for a moment.
            throw AdminProblem(status: .serviceUnavailable, code: "store", detail: "\(error)")
        }
    }

    private static func limit(_ request: Request) throws -> Int {
        guard let text = request.uri.queryParameters["count"] else { return 1_000 }
        guard let count = Int(text), (1...10_000).contains(count) else {
            throw AdminProblem.badRequest("count is 1 to 10000")
        }
        return count
    }

    private static func value(_ row: StoreHistory.ClaimRow) -> Value {
        .map([
            .init("rain", .text(row.pool)), .init("packet", .integer(row.packet)),
            .init("fen", .integer(row.amountFen)), .init("ms", .integer(row.grantedMs)),
            .init(
                "entry",
                .text("\(EntryID.shard(of: row.grantID))-\(EntryID.sequence(of: row.grantID))")),
        ])
    }

    static func value(_ stored: StoredOrder, namesUser: Bool) -> Value {
        let row = stored.record
        func orNull(_ value: Int64) -> Value { value == 0 ? .null : .integer(value) }
        let fields: [Value.Field] = [
            .init("order", .text(OrderIDText.text(row.order))),
            .init("sku", .text(stored.sku.description)),
            .init("state", .text(row.state.word)),
            .init("qty", .integer(Int64(row.quantity))), .init("price", .integer(row.priceFen)),
            .init("reserved_at", .integer(row.reservedMs)),
            .init("expires_at", .integer(row.expiresMs)), .init("paid_at", orNull(row.paidMs)),
            .init("ended_at", orNull(row.endedMs)), .init("paid_fen", .integer(row.paidFen)),
            .init("refunded_fen", .integer(row.refundedFen)),
            .init("payment", row.payment.isEmpty ? .null : .text(row.payment.description)),
        ]
        return .map(
            fields + (namesUser ? [.init("user", .text(row.userText ?? String(row.user)))] : []))
    }
}
