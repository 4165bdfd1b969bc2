import EdgeMemory
import EdgeTypes

/// Corrections of a running sale, and refunds that name their payment.
extension Script {
    /// Draws of an operation. They are apart from all others, which use the operation's own key.
    private func draw(_ bound: UInt64, _ operation: Operation, _ what: UInt64) -> UInt64 {
        world.random.below(bound, .clients, ~operation.key, what)
    }

    private func happens(_ percent: UInt64, _ operation: Operation, _ what: UInt64) -> Bool {
        draw(100, operation, what) < percent
    }

    /// Plans what the scenario's extras add after the first reply to an operation.
    func followWithExtras(_ operation: Operation, _ answer: RESPAnswer, _ clients: Clients) {
        let scenario = world.scenario
        guard scenario.extras != nil, answer.errorCode == nil else { return }
        if operation.kind == .orderInfo { return settleOldest(operation, answer, clients) }
        guard operation.retryOf == nil else { return }
        let outcome = answer.items.first?.text
        switch operation.kind {
        case .create:
            if scenario.has(.relativeTimes) { moveTimesRelatively(operation, clients) }
            guard scenario.has(.corrections), world.pools[operation.pool].isStock else { return }
            withdraw(operation, clients)
            changeOffer(operation, clients)
        case .reserve where answer.isReservation:
            guard let order = answer.items[1].text else { return }
            if scenario.has(.corrections) { extend(order, operation, clients) }
            if scenario.followsOrders { look(at: order, operation, 30, clients) }
        case .pay where scenario.has(.namedRefunds):
            if outcome == "refund" { settle(operation, clients) }
            look(at: operation.order, operation, 40, clients)
        case .refund where scenario.followsOrders, .extend:
            look(at: operation.order, operation, 30, clients)
            retry(operation, clients)
        case .withdraw, .alter: retry(operation, clients)
        default: break
        }
    }

    /// Sends an acknowledged request again: as it was, or with another value under the same id.
    private func retry(_ operation: Operation, _ clients: Clients) {
        guard !operation.reusesRequest else { return }
        if happens(50, operation, 1) { repeats(operation, 200, clients) }
        guard happens(25, operation, 2) else { return }
        var other = operation
        (other.attempts, other.answer, other.reusesRequest) = (0, nil, true)
        switch operation.kind {
        case .refund:
            other.fen += 1
            other.words[3] = "\(other.fen)"
        case .withdraw, .extend:
            other.quantity += 1
            other.words[2] = "\(other.quantity)"
        default:
            // All values of an ALTER are numbers, or relative times.
            let value = other.words[4]
            other.words[4] = Int64(value).flatMap { $0 == 0 ? nil : "\($0 + 1)" } ?? "+1h"
            if other.words[3] == "PRICE", value == "0" { other.words[4] = "1" }
        }
        clients.later(other, at: world.nowNs + draw(1_000_000_000, operation, 3))
    }

    // MARK: Operators

    /// A moment between now and the end of the crowd.
    private func someTimeNs(_ created: Operation, _ what: UInt64) -> UInt64 {
        let endNs = max(world.scenario.crowdEndNs, world.nowNs + 1)
        return world.nowNs + draw(endNs - world.nowNs, created, what)
    }

    /// Withdraws a few units, or more than there are: at any time, at once, or while the herd buys.
    private func withdraw(_ created: Operation, _ clients: Clients) {
        let pool = world.pools[created.pool]
        let herdNs = max(world.nowNs, world.scenario.opensNs)
        for number in 0..<draw(5, created, 10) {
            let most = happens(20, created, 20 + number) ? 2 * UInt64(pool.units) : 4
            let units = Int64(1 + draw(most, created, 30 + number))
            let request = "w\(number)"
            var withdrawal = command(.withdraw, pool, ["WITHDRAW", "\(units)", request], request)
            withdrawal.quantity = units
            let atNs =
                happens(40, created, 40 + number)
                ? herdNs + draw(600_000_000, created, 50 + number)
                : someTimeNs(created, 50 + number)
            clients.later(withdrawal, at: atNs)
        }
    }

    private func changeOffer(_ created: Operation, _ clients: Clients) {
        for number in 0..<draw(5, created, 60) {
            let isFree = happens(10, created, 70 + number)
            let price = ["PRICE", "\(isFree ? 0 : draw(5_000, created, 80 + number))"]
            let hold = ["HOLD", "\(1 + draw(8, created, 90 + number))"]
            let limit = ["LIMIT", "\(1 + draw(5, created, 100 + number))"]
            let choices = [price, price, hold, price + hold, hold + limit + price]
            let values = choices[Int(draw(UInt64(choices.count), created, 110 + number))]
            let request = "e\(number)"
            clients.later(
                command(.alter, world.pools[created.pool], ["ALTER", request] + values, request),
                at: someTimeNs(created, 120 + number))
        }
    }

    private func moveTimesRelatively(_ created: Operation, _ clients: Clients) {
        let moves = [
            ("OPENS", 1 + draw(2, created, 130)), ("CLOSES", 3 + draw(90, created, 131)),
        ]
        for (number, (term, seconds)) in zip(UInt64(0)..., moves)
        where happens(40, created, 132 + number) {
            let words = ["ALTER", "t\(number)", term, "+\(seconds)s"]
            clients.later(
                command(.alter, world.pools[created.pool], words, "t\(number)"),
                at: someTimeNs(created, 134 + number))
        }
    }

    // MARK: Back ends

    /// Extends a hold a few times, also around its end. Now and then, more often than is allowed.
    private func extend(_ order: String, _ reserve: Operation, _ clients: Clients) {
        guard happens(40, reserve, 10) else { return }
        let isExcessive = happens(4, reserve, 11)
        let count = isExcessive ? UInt64(Limits.extensionsPerOrder) + 1 : 1 + draw(3, reserve, 12)
        let holdNs = UInt64(world.pools[reserve.pool].holdMs) * 1_000_000
        for number in 0..<count {
            var extend = operation(.extend, about: order, reserve)
            extend.request = "x\(number)"
            extend.quantity = isExcessive ? 1 : Int64(1 + draw(3, reserve, 20 + number))
            extend.words = ["ORDER.EXTEND", order, "\(extend.quantity)", extend.request]
            let spanNs = isExcessive ? 200_000_000 : holdNs * 5 / 4
            clients.later(extend, at: world.nowNs + draw(spanNs, reserve, 40 + number))
        }
    }

    private func look(at order: String, _ of: Operation, _ percent: UInt64, _ clients: Clients) {
        guard happens(percent, of, 4) else { return }
        var info = operation(.orderInfo, about: order, of)
        info.words = ["ORDER.INFO", order]
        clients.later(info, at: world.nowNs + draw(3_000_000_000, of, 5))
    }

    /// Gives back a payment that bought nothing: in one or two parts, which may exceed it, or wrongly.
    private func settle(_ pay: Operation, _ clients: Clients) {
        let partFen = Int64(draw(UInt64(pay.fen) + 1, pay, 10))
        let parts: [(payment: String, fen: Fen, restock: Int64)] =
            switch draw(10, pay, 11) {
            case 0, 1: [(pay.request, pay.fen, 0)]
            case 2, 3: [(pay.request, partFen, 0), (pay.request, pay.fen - partFen, 0)]
            case 4: [(pay.request, partFen, 0), (pay.request, pay.fen - partFen + 1, 0)]
            case 5: [(pay.request, partFen, 0)]
            case 6: [("unknown", partFen, 0), (pay.request, partFen, 1)]
            default: []
            }
        for (number, part) in zip(UInt64(0)..., parts) {
            var refund = operation(.refund, about: pay.order, pay)
            refund.request = "s\(number)\(pay.request)"
            (refund.fen, refund.quantity) = (part.fen, part.restock)
            refund.words = ["ORDER.REFUND", pay.order, refund.request, "\(part.fen)"]
            if part.restock > 0 { refund.words += ["RESTOCK", "\(part.restock)"] }
            refund.name(part.payment)
            clients.later(refund, at: world.nowNs + draw(500_000_000, pay, 12 + number))
        }
    }

    /// Settles the first payment that `ORDER.INFO` lists as due, or half of it.
    private func settleOldest(_ info: Operation, _ answer: RESPAnswer, _ clients: Clients) {
        guard world.scenario.has(.namedRefunds), happens(50, info, 10),
            let due = answer["due"]?.items.first, let payment = due["payment"]?.text,
            let dueFen = due["fen"]?.integer
        else { return }
        var refund = operation(.refund, about: info.order, info)
        refund.request = "d\(info.key % 1_000_000)"
        refund.fen = happens(50, info, 11) ? dueFen : (dueFen + 1) / 2
        refund.words = ["ORDER.REFUND", info.order, refund.request, "\(refund.fen)"]
        refund.name(payment)
        clients.later(refund, at: world.nowNs + draw(500_000_000, info, 12))
    }

    private func operation(_ kind: OperationKind, about order: String, _ of: Operation) -> Operation
    {
        var operation = self.operation(kind, world.pools[of.pool], of.actor)
        operation.order = order
        return operation
    }
}
