import EdgeLedger
import EdgeMemory
import EdgeTypes
import Pools
import Procedures

/// Replies about pools that this node does not hold: retired ones, and small ones of other shards.
extension Coordinator {
    static let noStore = "the pool is archived, and this node has no store to read it from"
    /// How often, and after which pause, a query is repeated for a store that lacks a recent entry.
    private static let storeAttempts = 20
    private static let storePauseMs: Int64 = 100

    private enum Lookup: Sendable {
        case answer(RetiredQuestion.Answer)
        /// See `RetiredQuestion.survey`.
        case survey([Request])
    }

    /// Looks a pool up in the store, and replies as the core would have.
    func lookUp(
        _ question: RetiredQuestion, for ticket: Ticket, _ terms: ReadTerms, attempt: Int = 1
    ) {
        guard settings.hasStore else { return reject(ticket, Self.noStore) }
        host.read(terms.having([question.last] + (question.marks ?? []))) { store -> Lookup in
            try store.checkGaps(ofRetired: question.pool, on: EntryID.shard(of: question.last))
            let visits = try question.survey(ticket, store)
            guard visits.isEmpty else { return .survey(visits) }
            let answer = try question.answer(ticket, from: store)
            return .answer(try ExportedList.checking(answer, of: question.pool, in: store))
        } then: { [self] result in
            switch result {
            case .success(.answer(let answer)): carryOut(answer)
            case .success(.survey(let visits)): survey(visits[...], question, for: ticket, terms)
            case .failure(let failure):
                guard failure.cause == .behind, question.followsRefunds,
                    attempt < Self.storeAttempts, !isHalted
                else { return replyNow(.error(question.failure, failure.text), to: ticket) }
                wait(ms: Self.storePauseMs) { [self] in
                    lookUp(question, for: ticket, terms, attempt: attempt + 1)
                }
            }
        }
    }

    /// Collects the marks of a retired SKU's slices, and then reads the store again.
    private func survey(
        _ visits: ArraySlice<Request>, _ question: RetiredQuestion, for ticket: Ticket,
        _ terms: ReadTerms
    ) {
        guard !visits.isEmpty else { return lookUp(question, for: ticket, terms) }
        ask(all: visits.prefix(Self.shardsAtOnce).map { ($0, nil) }) { [self] answers in
            var (question, marks) = (question, question.marks ?? [])
            for answer in answers {
                switch answer {
                case .body(.integer(let mark)): marks.append(mark)
                case .body, .error: return replyNow(answer.ofRead, to: ticket)
                case .ok, .outcome, .grab, .reserve:
                    return reject(ticket, "the reply cannot be read; try again")
                }
            }
            question.marks = marks
            survey(visits.dropFirst(answers.count), question, for: ticket, terms)
        }
    }

    /// Replies with the row of a pool's home shard, if that shard serves all of the pool: it has
    /// one slice or has retired. A rain comes before a SKU of the same name.
    package func reply(to ticket: Ticket, homeOf name: Text64, rain: Value, stock: Value) {
        home(.rain, name, row: rain) { [self] found in
            guard case .error(.noRain, _) = found else { return reply(found, to: ticket) }
            home(.stock, name, row: stock) { [self] sale in
                if case .error(.noStock, _) = sale { return reply(found, to: ticket) }
                reply(sale, to: ticket)
            }
        }
    }

    private func home(
        _ family: PoolFamily, _ name: Text64, row: Value, then: @escaping (CoreAnswer) -> Void
    ) {
        let request = Request(
            ticket: .unassigned, operation: .poolInfo, family: family, pool: .of(family, name))
        ask(request) { info in
            guard case .body(.map(let fields)) = info else { return then(info.ofRead) }
            let isAtHome =
                fields.contains(.init("slices", .integer(1)))
                || fields.contains(.init("state", .text("closed")))
            then(isAtHome ? .body(row) : .error(.tryAgain, "the pool is being set up"))
        }
    }
}
