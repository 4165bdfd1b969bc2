import HTTPTypes
import Hummingbird
import NIOCore
import TextFiles

/// A seller's paid orders as a sheet. With its tracking numbers filled in, `TrackingImport` reads it.
struct OrderExport: Sendable {
    /// A file of this many rows can be uploaded again.
    static let maxRows = 2_000

    private static let headings: [(en: String, zh: String)] = [
        ("Order", "订单号"), ("Carrier", "快递公司"), ("Tracking number", "运单号"),
        ("Product", "商品"), ("Variant", "规格"), ("Quantity", "数量"), ("Recipient", "收货人"),
        ("Phone", "手机号"), ("Address", "收货地址"), ("Paid (CNY)", "实付（元）"),
        ("Refunded (CNY)", "已退款（元）"), ("State", "状态"), ("Ordered", "下单时间"),
        ("Ship by", "最晚发货时间"), ("Revision", "订单版本"),
    ]

    private let platform: Platform
    private let time: LocalTime

    init(_ platform: Platform) throws {
        self.platform = platform
        time = try LocalTime(platform.settings)
    }

    func register(in registry: inout Registry) {
        registry.routes.get("/v1/me/orders.csv", export)
    }

    private func export(_ call: Call) async throws -> Response {
        // An account that has lost the seller's role still has orders to ship.
        let seller = try await call.user()
        try await call.limit("order-export", by: String(seller.id), to: 60, per: .seconds(60))
        let shipment = try call.query("shipment").optional?.choice(Shipment.State.self)
        let paging = Paging(cursor: try call.query("cursor").optional?.id(), limit: Self.maxRows)
        let filter: SQL = shipment.map { "shipment_state = \($0)" } ?? "shipment_state IS NOT NULL"
        let live: SQL =
            shipment == .preparing ? "AND state = 'paid' AND is_shipped = 0 AND has_case = 0" : ""
        let chosen: SQL = "seller_id = \(seller.id) AND \(filter) \(live) AND \(paging.oldestFirst)"
        try await OrderFlow(platform: platform).refresh(where: chosen)
        let rows = try await platform.database.readLatest {
            try $0.rows("\(Order.select) \(chosen)")
        }
        let page = paging.page(of: rows, Order.init)
        try await remember(page.items)
        let language = call.language ?? seller.language
        let header = Self.headings.map { CSVWriter.cell(language.choose(zh: $0.zh, en: $0.en)) }
        let lines = page.items.map { CSVWriter.line(cells(of: $0, in: language)) }
        let file = CSVWriter.header(header) + lines.joined()
        var response = Response.bytes(ByteBuffer(string: file), type: "text/csv; charset=utf-8")
        response.headers[.contentDisposition] = #"attachment; filename="orders.csv""#
        if let next = page.next, let name = HTTPField.Name("Next-Cursor") {
            response.headers[name] = String(next)
        }
        return response
    }

    /// Keeps what the seller saw, for an upload that does not say it. A later export does not
    /// replace it, because the label may have been printed from the first.
    private func remember(_ orders: [Order]) async throws {
        let new = orders.filter { $0.isWaitingForShipment && ($0.exportedRevision ?? "").isEmpty }
        for (revision, alike) in Dictionary(grouping: new, by: \.revision) {
            try await platform.database.write {
                try $0.execute(
                    "UPDATE market_orders SET exported_revision = \(revision) WHERE id IN (\(list: alike.map(\.id)))"
                )
            }
        }
    }

    private func cells(of order: Order, in language: Language) -> [String] {
        let recipient = Recipient(order)
        let (zh, en) = Self.state(of: order)
        let shipByMs = order.isWaitingForShipment ? order.shipByMs : nil
        return [
            String(order.id), CSVWriter.cell(order.shipment?.carrier),
            CSVWriter.cell(order.shipment?.tracking), CSVWriter.cell(order.title),
            CSVWriter.cell(order.variant),
            String(order.quantity), CSVWriter.cell(recipient?.name),
            CSVWriter.cell(recipient?.phone),
            CSVWriter.cell(recipient?.place), Self.yuan(order.deposit), Self.yuan(order.refunded),
            CSVWriter.cell(language.choose(zh: zh, en: en)), time.text(atMs: order.createdAt),
            shipByMs.map(time.text) ?? "", order.revision,
        ]
    }

    private static func state(of order: Order) -> (zh: String, en: String) {
        switch order.status {
        case .unpaid, .processing, .checking: ("待平台核实", "To be checked")
        case .toShip where order.addressChanges > 0: ("待发货（地址已修改）", "To ship, new address")
        case .toShip: ("待发货", "To ship")
        case .shipped, .delivered: ("已发货", "Shipped")
        case .completed: ("已完成", "Completed")
        case .requested: ("售后处理中", "Refund requested")
        case .refunding: ("退款中", "Being refunded")
        case .refundStuck: ("退款异常", "Refund stuck")
        case .refunded: ("已退款", "Refunded")
        case .partlyRefunded: ("部分退款", "Partly refunded")
        case .cancelled, .expired: ("已取消", "Cancelled")
        }
    }

    private static func yuan(_ fen: Int64) -> String { String(Notice.yuan(fen).dropFirst()) }
}
