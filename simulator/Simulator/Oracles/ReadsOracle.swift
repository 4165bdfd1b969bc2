import EdgeTypes

/// What users read is what they were told: RAIN.CLAIMS has every packet they won, STOCK.ORDERS
/// every order they made, and nothing is in there twice.
final class ReadsOracle: Oracle {
    let name = "reads"

    private struct Key: Hashable {
        var pool: Int
        var user: UserID
    }

    private struct Told {
        var askedNs: UInt64
        var heardNs: UInt64
        /// Packet, or order.
        var id: String
        /// The entry that made it.
        var item: LossLedger.Item
    }

    private var told: [Key: [Told]] = [:]

    func answered(
        _ world: World, _ operation: Operation, _ answer: RESPAnswer, sentNs: UInt64
    ) {
        let key = Key(pool: operation.pool, user: operation.user)
        switch operation.kind {
        case .grab:
            guard let win = Win(operation, answer) else { return }
            let pool = world.pools[operation.pool].key
            let item = LossLedger.Item.claim(pool, packet: win.packet, timeMs: win.timeMs)
            note(key, Told(askedNs: sentNs, heardNs: world.nowNs, id: "\(win.packet)", item: item))
        case .reserve:
            guard answer.isReservation, let order = answer.items[1].text
            else { return }
            let item = LossLedger.Item.reservation(order: order)
            note(key, Told(askedNs: sentNs, heardNs: world.nowNs, id: order, item: item))
        case .claims: check(world, operation, answer, sentNs)
        case .orders: check(world, operation, answer, sentNs)
        case .pay, .cancel, .refund, .create, .createOther, .warm, .info, .pause, .resume,
            .alter, .refill, .close, .resolve, .withdraw, .extend, .orderInfo:
            break
        }
    }

    private func note(_ key: Key, _ item: Told) {
        var items = told[key] ?? []
        if let known = items.firstIndex(where: { $0.item == item.item }) {
            // It was still there.
            items[known].askedNs = max(items[known].askedNs, item.askedNs)
        } else {
            items.append(item)
        }
        told[key] = items
    }

    private func check(
        _ world: World, _ operation: Operation, _ answer: RESPAnswer, _ sentNs: UInt64
    ) {
        guard answer.errorCode == nil else { return }
        let plan = world.pools[operation.pool]
        let rows = answer.items.compactMap { $0.items.first }.map(\.description)
        func fail(_ text: String) {
            world.fail(name, "\(plan.name), user \(operation.user): \(text): \(rows)")
        }
        if Set(rows).count != rows.count { return fail("a row stands twice") }
        for item in told[Key(pool: operation.pool, user: operation.user)] ?? []
        where item.heardNs <= sentNs && !rows.contains(item.id) {
            if world.lost.has(item.item) { continue }
            let order = plan.isStock ? item.id : nil
            if world.mayHaveLost(plan, order: order, askedNs: item.askedNs) { continue }
            return fail("\(item.id) is missing")
        }
    }
}
