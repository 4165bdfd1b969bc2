import EdgeLedger
import EdgeTypes
import EdgeWire
import Pools
import Procedures

/// Completes the replies that a core cannot give alone.
extension Coordinator {
    /// Takes a reply of the shape `archived` to a ticket of this loop. Its body says what is still to
    /// do. In the end the host gets either a reply or a new request with that ticket.
    package func complete(_ reply: Reply, _ body: Value) {
        precondition(reply.shape == .archived)
        let ticket = reply.ticket
        if let creation = GroupedCreation(body, ticket) {
            return submitAgain(creation.request, creation.payload)
        }
        if let check = EligibilityCheck(body, ticket) { return host.decide(check, for: ticket) }
        if let check = ShowCheck(body) { return resume(check, for: ticket) }
        guard let terms = host.admitLookup(for: ticket) else {
            shedReads &+= 1
            return reject(ticket, "too many requests are for archived pools; try again")
        }
        if let question = RetiredQuestion(body) { return lookUp(question, for: ticket, terms) }
        if let listing = PoolListing(body) { return list(listing, for: ticket) }
        guard settings.hasStore, let question = StoreQuestion(body) else {
            return reject(ticket, RESPEncoder.archivedDetail)
        }
        lookUp(question, for: reply, terms.having([question.last]))
    }

    private func resume(_ check: ShowCheck, for ticket: Ticket) {
        run(PausedShowFind(check.pool, in: check.rooms)) { [self] answer in
            guard answer == .ok else { return replyNow(answer, to: ticket) }
            let (request, payload) = check.passed(ticket)
            submitAgain(request, payload)
        }
    }

    /// Reads the claims or orders of an archived slice. They are committed, so the reply leaves at once.
    private func lookUp(_ question: StoreQuestion, for reply: Reply, _ terms: ReadTerms) {
        host.read(terms) { store -> RetiredQuestion.Answer in
            switch question {
            case .claims(let claims):
                let (answer, body) = claims.answerWithPrizes(reply, try store.claims(claims))
                return .reply(answer, body)
            case .orders(let orders):
                let asOf = try store.sequence(of: EntryID.shard(of: orders.last))
                switch orders.answer(reply, try orders.orders(from: store.orders), asOf: asOf) {
                case .reply(let answer, let body): return .reply(answer, body)
                case .decide(let request, let payload): return .again(request, payload)
                }
            }
        } then: { [self] result in
            switch result {
            case .success(let answer): carryOut(answer)
            case .failure(let failure): reject(reply.ticket, failure.text)
            }
        }
    }

    func carryOut(_ answer: RetiredQuestion.Answer) {
        switch answer {
        case .reply(let reply, let body): host.reply(reply, body)
        case .again(let request, let payload): submitAgain(request, payload)
        }
    }

    /// Gives a client's request to the core once more, under its own ticket.
    package func submitAgain(_ request: Request, _ payload: Payload?) {
        guard !isHalted else { return reject(request.ticket, "the node stops") }
        host.submit(request, payload)
    }

    func reject(_ ticket: Ticket, _ text: String) { replyNow(.error(.tryAgain, text), to: ticket) }
}
