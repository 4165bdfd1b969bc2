import Foundation
import Hummingbird

/// Ships a seller's orders from a sheet of tracking numbers.
///
/// Each row stands alone, because one order that was cancelled meanwhile must not hold up the rest.
/// The same file can be sent again.
///
/// A row is rejected if its order has changed since the export. If the file has neither revisions
/// nor addresses, any change since the order's first export counts.
struct TrackingImport: Sendable {
    struct Entry: Sendable {
        let line: Int
        let order: Int64
        let parcel: Shipping.Parcel
        /// The cells of an exported sheet that say where the parcel goes, where it has them.
        let label: [String?]
        let revision: String?
    }

    struct Rejection: Encodable, Sendable {
        let line: Int
        let type: String
        let detail: String

        init(_ line: Int, _ problem: Problem) {
            (self.line, type, detail) = (
                line, "urn:downpour:problem:\(problem.code)", problem.detail
            )
        }
    }

    private enum Outcome: Sendable {
        case shipped, corrected, unchanged
        case rejected(Rejection)
    }

    struct Report: Encodable {
        var shipped = 0
        var corrected = 0
        var unchanged = 0
        /// Rows without a tracking number.
        var empty = 0
        var rejected: [Rejection] = []
    }

    private static let required = [
        ["order", "order id", "order number", "order no", "订单号", "订单编号", "订单", "主订单编号", "主订单号"],
        ["carrier", "courier", "快递公司", "物流公司", "快递", "承运商"],
        ["tracking", "tracking number", "tracking no", "运单号", "快递单号", "物流单号", "运单编号"],
    ]
    private static let label = [
        ["recipient", "收货人"], ["phone", "手机号"], ["address", "收货地址"],
    ]
    private static let revision = ["revision", "订单版本"]
    private static let rowsPerTransaction = 20

    let platform: Platform
    private var flow: OrderFlow { OrderFlow(platform: platform) }

    func register(in registry: inout Registry) {
        registry.routes.post("/v1/me/shipments", upload)
    }

    private func upload(_ call: Call) async throws -> Response {
        let seller = try await call.user().id
        try await call.limit("shipments", by: String(seller), to: 20, per: .seconds(60))
        return try .json(await ship(call.sheet(), of: seller))
    }

    func ship(_ file: String, of seller: Int64) async throws -> Report {
        let table = try CSVTable(
            file, required: Self.required, optional: Self.label + [Self.revision])
        var report = Report()
        let entries = Self.entries(of: table, into: &report)
        for start in stride(from: 0, to: entries.count, by: Self.rowsPerTransaction) {
            let part = Array(entries[start...].prefix(Self.rowsPerTransaction))
            try await flow.refresh(
                where: "seller_id = \(seller) AND id IN (\(list: part.map(\.order)))")
            let outcomes = try await platform.database.write { db in
                try part.map { try ship($0, of: seller, in: db) }
            }
            for outcome in outcomes {
                switch outcome {
                case .shipped: report.shipped += 1
                case .corrected: report.corrected += 1
                case .unchanged: report.unchanged += 1
                case .rejected(let rejection): report.rejected.append(rejection)
                }
            }
        }
        report.rejected.sort { $0.line < $1.line }
        return report
    }

    /// The rows that can be read, by their orders' ids, which is the order of the locks.
    private static func entries(of table: CSVTable, into report: inout Report) -> [Entry] {
        var byOrder: [Int64: [Entry]] = [:]
        for row in table.rows {
            guard row["tracking"].optional != nil else {
                report.empty += 1
                continue
            }
            do {
                let entry = try entry(of: row)
                byOrder[entry.order, default: []].append(entry)
            } catch {
                report.rejected.append(Rejection(row.number, error))
            }
        }
        var entries: [Entry] = []
        for (order, rows) in byOrder.sorted(by: { $0.key < $1.key }) {
            guard rows.allSatisfy({ $0.parcel == rows[0].parcel }) else {
                let problem = Problem.conflict(
                    "two-parcels", "order \(order) has several tracking numbers; keep one row")
                report.rejected += rows.map { Rejection($0.line, problem) }
                continue
            }
            entries += rows
        }
        return entries
    }

    private static func entry(of row: CSVTable.Line) throws(Problem) -> Entry {
        let number = CSVTable.identifier(try row["order"].text(1...64))
        guard let order = Int64(number), order > 0 else {
            throw .invalid("order", "must be an order's number, and is \(number)")
        }
        let parcel = (
            carrier: CSVTable.identifier(try row["carrier"].text(1...40)),
            tracking: try TrackingNumber.read(cell: row["tracking"])
        )
        _ = try Field(name: "carrier", value: .text(parcel.carrier)).text(1...40)
        return Entry(
            line: row.number, order: order, parcel: parcel,
            label: label.map { row[$0[0]].value?.text }, revision: row["revision"].value?.text)
    }

    private func ship(_ entry: Entry, of seller: Int64, in db: any Connection) throws -> Outcome {
        let own: SQL = "id = \(entry.order) AND seller_id = \(seller)"
        _ = try db.rows("SELECT id FROM market_orders WHERE \(own) \(db.forUpdate)")
        guard let order = try Order.all(where: own, in: db).first else {
            return .rejected(Rejection(entry.line, .notFound("your order \(entry.order)")))
        }
        let known = order.shipment
        if known?.has(entry.parcel) == true { return .unchanged }
        if let problem = try problem(with: entry, order, in: db) {
            return .rejected(Rejection(entry.line, problem))
        }
        let next: Shipment.State = known?.state == .delivered ? .delivered : .shipped
        try Shipping(platform: platform).record(next, entry.parcel, of: order, in: db)
        try flow.clocks.update(order.id, in: db)
        return known?.state == .preparing || order.state == .completed ? .shipped : .corrected
    }

    /// The revision from which the row's parcel was packed; empty for an unknown, earlier one.
    private func revision(seenIn entry: Entry, of order: Order) -> String? {
        // The same file may correct a number later.
        guard order.isWaitingForShipment, let now = Recipient(order) else { return nil }
        if let revision = entry.revision { return revision }
        let hasMoved = order.addressChanges > 0
        let isCurrent = zip(entry.label, [now.name, now.phone, now.place]).allSatisfy {
            Spelling.key($0 ?? $1) == Spelling.key($1)
        }
        if hasMoved, !isCurrent { return "" }
        guard entry.label.contains(nil) else { return nil }
        // A carrier's file has only the numbers.
        return order.exportedRevision ?? (hasMoved ? "" : nil)
    }

    private func problem(with entry: Entry, _ order: Order, in db: any Connection) throws
        -> Problem?
    {
        do throws(Problem) { try Shipping.check(entry.parcel, of: order) } catch { return error }
        let seller = OrderActor(roles: [.seller], revision: revision(seenIn: entry, of: order))
        do throws(Problem) { try seller.admit(.ship, of: order) } catch {
            guard error.code == "changed" else { return error }
            try order.set("exported_revision = ''", in: db)
            guard order.addressChanges > 0 else { return error }
            return .conflict(
                "address-changed",
                "the buyer of order \(order.id) has changed the address; export it again")
        }
        guard try Shipping.isShared(entry.parcel.tracking, order, in: db) else { return nil }
        return .conflict(
            "shared-tracking", "tracking \(entry.parcel.tracking) belongs to another buyer's order")
    }
}
