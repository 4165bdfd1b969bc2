import EdgeMachine
import EdgeTypes

/// Keeps what the admin API needs to judge a change of a rain: `ApprovedTerms` and `PrizeValue`s.
extension WalletMachine {
    mutating func bindTerms(_ command: Command, _ step: inout ShardStep) throws {
        let given = command.arguments
        func number(_ name: String) -> Int64 { Int64(given.number(name) ?? 0) }
        var terms = ApprovedTerms(
            name: given.name("rain"), fen: number("fen"), opensMs: number("opens"),
            limit: number("limit"), timeMs: step.timeMs)
        let known = finance.approved.find(terms.name).map { finance.approved[$0] }
        if let known, known.fen >= terms.fen, known.limit != 0 {
            terms = known
        } else {
            // A successor inherits only the opening, and gets its limit when it is first judged.
            if let known, known.fen >= terms.fen {
                terms = ApprovedTerms(
                    name: terms.name, fen: terms.fen, opensMs: known.opensMs, limit: terms.limit,
                    timeMs: terms.timeMs)
            }
            try checkRoom(step)
            guard finance.approved.count < ApprovedTerms.mostRows else {
                throw WalletError(
                    .full,
                    "staff have changed \(ApprovedTerms.mostRows) rains that opened less than a "
                        + "day ago, or have yet to; let a back end make further changes")
            }
            commit(.termsBound, terms, &step)
        }
        step.reply(
            command.ticket,
            .map([.init("opens", .integer(terms.opensMs)), .init("limit", .integer(terms.limit))]))
    }

    mutating func unbindTerms(_ command: Command, _ step: inout ShardStep) {
        let rain = command.arguments.name("rain")
        if finance.approved.find(rain) != nil {
            commit(WalletRecordType.termsForgotten.rawValue, &step) { $0.put(rain) }
        }
        step.reply(command.ticket, .map([]))
    }

    /// A day after a rain's opening, no change of its time is free anyway.
    mutating func forgetApprovedTerms(_ step: inout ShardStep) {
        let endMs = step.timeMs - StaffRequest.lifetimeMs
        let old = finance.approved.slots.map { finance.approved[$0] }
            .filter { max($0.opensMs, $0.timeMs) <= endMs }
        for terms in old.prefix(Self.workPerTick) {
            commit(WalletRecordType.termsForgotten.rawValue, &step) { $0.put(terms.name) }
        }
    }

    mutating func setPrizeValue(_ command: Command, _ step: inout ShardStep) throws {
        let given = command.arguments
        let name = given.name("prize")
        let isKnown = finance.prizes.find(name) != nil
        if let fen = given.number("fen") {
            try checkRoom(step)
            guard isKnown || finance.prizes.count < PrizeValue.mostRows else {
                throw WalletError(
                    .full, "\(PrizeValue.mostRows) prizes have a value; remove one that is not used"
                )
            }
            let prize = PrizeValue(name: name, fen: Fen(fen), person: given.name("person"))
            commit(.prizeValued, prize, &step)
        } else if isKnown {
            commit(WalletRecordType.prizeForgotten.rawValue, &step) { $0.put(name) }
        }
        step.reply(command.ticket, .map([]))
    }

    func listPrizeValues(_ command: Command, _ step: inout ShardStep) {
        let prizes = finance.prizes.slots.map { finance.prizes[$0] }
            .sorted { $0.name.description < $1.name.description }
            .map { prize in
                Value.map([
                    .init("prize", .text(prize.name.description)),
                    .init("fen", .integer(prize.fen)),
                    .init("actor", .text(prize.person.description)),
                ])
            }
        step.reply(command.ticket, .map([.init("prizes", .array(prizes))]))
    }

    mutating func applyApproval(_ type: WalletRecordType, _ record: DomainRecord) -> Bool {
        finance.isUsed = true
        var reader = FieldReader(record.bytes)
        if type == .termsBound {
            finance.approved.put(ApprovedTerms(reading: &reader))
        } else if type == .prizeValued {
            finance.prizes.put(PrizeValue(reading: &reader))
        } else if type == .termsForgotten {
            guard let slot = finance.approved.find(reader.text()) else { return false }
            finance.approved.remove(slot)
        } else {
            guard let slot = finance.prizes.find(reader.text()) else { return false }
            finance.prizes.remove(slot)
        }
        return reader.isComplete
    }
}
