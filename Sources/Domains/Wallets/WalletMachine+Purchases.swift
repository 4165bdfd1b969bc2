import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// A purchase leaves memory after its order has been archived.
///
/// The primary passes over its purchases again and again. One pass writes a purchase to the store,
/// and a later one forgets it once the store has it. From then on a request about the order brings
/// it along, in its `RecalledOrder`.
extension WalletMachine {
    /// This many of the largest purchases fit into a record.
    private static let purchasesPerRecord = 64
    private static let leastPauseMs: Int64 = 1_000
    /// The pause grows with the table, so that fruitless passes cost a shard 200 lookups a second.
    private static let pauseMsPerPurchase: Int64 = 5

    /// When `scanPurchases` has work, by the monotonic clock.
    var purchasesDueMs: Int64 { hasStore && charges.purchases.count > 0 ? nextPurchasesMs : .max }

    mutating func scanPurchases(_ step: inout ShardStep) {
        guard step.monotonicMs >= purchasesDueMs else { return }
        nextPurchasesMs = step.monotonicMs + Self.leastPauseMs
        guard !step.isDiskFull else { return }
        nextPurchasesMs = step.monotonicMs + ShardStep.workMs
        guard step.workLeft > 0 else { return }
        if purchaseScan.dueMs == .max { purchaseScan.start() }
        let slots = purchaseScan.take(
            from: charges.purchases, atMost: Self.purchasesPerRecord, step)
        step.workLeft -= slots.count
        if purchaseScan.dueMs == .max {
            let pauseMs = Self.pauseMsPerPurchase * Int64(charges.purchases.count)
            nextPurchasesMs = step.monotonicMs + max(Self.leastPauseMs, pauseMs)
        }
        guard !slots.isEmpty else { return }
        let orders = slots.map { (charges.purchases[$0].order, charges.purchases[$0].writtenAt) }
        step.check(ArchiveCheck(shard: step.shard, orders: orders))
    }

    /// Takes the orders that have passed the pools' check.
    mutating func storePurchases(_ check: ArchiveCheck, _ step: inout ShardStep) {
        let purchases = check.orders.compactMap { charges.purchase(of: $0.order) }
        let unwritten = purchases.filter { $0.writtenAt == 0 }
        if !unwritten.isEmpty { commit(.purchasesWritten, PurchaseList(items: unwritten), &step) }
        let stored = purchases.filter { $0.writtenAt > 0 }
        guard let through = stored.map(\.writtenAt).max() else { return }
        commit(WalletRecordType.purchasesForgotten.rawValue, &step) { fields in
            fields.put(Int64(through))
            for purchase in stored { fields.put(purchase.name) }
        }
    }

    mutating func applyPurchases(
        _ type: WalletRecordType, _ record: DomainRecord, _ step: ShardStep
    ) -> Bool {
        if type == .purchasesWritten {
            guard let list = PurchaseList(record) else { return false }
            for slot in list.items.compactMap({ charges.purchases.find($0.name) }) {
                charges.purchases[slot].writtenAt = step.sequence
            }
            return true
        }
        var reader = FieldReader(record.bytes)
        let through = UInt64(reader.integer())
        var names: [Int64] = []
        while reader.hasMore { names.append(Int64(bitPattern: reader.bits())) }
        guard reader.isComplete else { return false }
        charges.forgottenThrough = max(charges.forgottenThrough, through)
        for name in names {
            if let slot = charges.purchases.find(name) { charges.purchases.remove(slot) }
        }
        return true
    }

    static func seekSpec(_ name: String) -> CommandSpec {
        var spec = CommandSpec(
            name, [.init("order", .id)], role: .pay, reply: .custom, route: .custom,
            effect: .read, help: "", replyHelp: "")
        spec.isInternal = true
        spec.locate = { given, shards in ShardID(Int(order(in: given)?.shard ?? 0) % shards) }
        return spec
    }

    private static func order(in given: CommandArguments) -> OrderID? {
        given.text("order").flatMap { OrderID(text: $0) }
    }

    /// Replies with one wallet of an order's purchase. If memory has none, the reply is the
    /// sequence up to which the store must have the log to know, or null if no purchase has left.
    func seekPurchase(
        _ command: Command, _ party: (Purchase) -> WalletName, _ step: inout ShardStep
    ) {
        if let purchase = Self.order(in: command.arguments).flatMap({ charges.purchase(of: $0) }) {
            return step.reply(command.ticket, .text(party(purchase).description))
        }
        let through = Int64(charges.forgottenThrough)
        step.reply(command.ticket, through > 0 ? .integer(through) : .null)
    }

    /// The purchase of a request's order, from memory or from the store's record in the request. Nil
    /// if the order was not paid from a wallet.
    ///
    /// - Throws: if the store was read so early that the purchase may be in neither.
    func purchase(for clearance: Clearance) throws(WalletError) -> Purchase? {
        let order = clearance.request.order
        if let purchase = charges.purchase(of: order) { return purchase }
        guard let recalled = clearance.payload.recalledOrder else { return nil }
        guard let stored = recalled.purchase else {
            guard recalled.asOf < charges.forgottenThrough else { return nil }
            throw WalletError(.tryAgain, "the order's payment has just left memory; try again")
        }
        return Purchase(
            name: Int64(bitPattern: order.rawValue),
            subject: recalled.known == .bought ? clearance.subject : 0, buyer: stored.buyer,
            payee: stored.payee, refundableFen: recalled.paidFen - recalled.refundedFen)
    }
}
