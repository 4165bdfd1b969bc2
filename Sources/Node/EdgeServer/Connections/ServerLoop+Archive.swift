import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import NIOCore
import Pools
import Strictness

/// Answers that only the store can give.
extension ServerLoop {
    /// What was asked has left memory: the store is asked, and whoever waits hears in their turn what
    /// the core would have said. On this loop.
    ///
    /// - Parameter body: the question, as the core made it.
    final func askStore(_ reply: Reply, _ body: Value?) {
        if let body, let creation = GroupedCreation(body, reply.ticket) {
            return askAgain(creation.request, creation.payload)
        }
        if let body, let check = EligibilityCheck(body, reply.ticket) {
            return decide(check, reply.ticket)
        }
        guard mayReadArchive(reply.ticket) else {
            statistics.shedReads &+= 1
            return refuse(reply.ticket, "too many requests are for archived pools; try again")
        }
        if var question = body.flatMap(RetiredQuestion.init) {
            question.saysEnded = shared.settings.rules.has(.endedReservations)
            return askStore(reply.ticket, question)
        }
        if let listing = body.flatMap(PoolListing.init) { return list(reply.ticket, listing) }
        guard let archive = shared.settings.archive, let body,
            let question = StoreQuestion(body)
        else { return answerArchived(reply, nil, .nothing(RESPEncoder.archivedDetail)) }
        archive.ask(
            question, importance: storeImportance(of: reply.ticket),
            urgentOn: loopIfUrgent(reply.ticket)
        ) { [self] found in
            eventLoop.execute { [self] in answerArchived(reply, question, found) }
        }
    }

    /// This loop, if the request is in a back end's run of grabs, whose replies all wait for it.
    final func loopIfUrgent(_ ticket: Ticket) -> (any EventLoop)? {
        guard ticket.connection < table.count,
            let connection = table[Int(ticket.connection)] as? RESPConnection
        else { return nil }
        return connection.order.running == .take ? eventLoop : nil
    }

    /// A whole crowd may ask for its old claims and orders, so those give way to back ends and payments.
    final func storeImportance(of ticket: Ticket) -> Importance {
        guard ticket.connection < table.count else {
            return ticket.generation == Self.phonesLookGeneration ? .low : .critical
        }
        return table[Int(ticket.connection)] is RESPConnection ? .critical : .normal
    }

    /// Phones have a rate, over HTTP and WebSocket alike. Back ends and shared reads have none.
    private final func mayReadArchive(_ ticket: Ticket) -> Bool {
        guard ticket.connection < table.count, let connection = table[Int(ticket.connection)],
            !(connection is RESPConnection)
        else { return true }
        return routeLimits.admit(
            .archived, of: connection.id, perSecond: HTTPRoute.archivedPerSecond, nowMs: nowMs)
    }

    private final func answerArchived(
        _ reply: Reply, _ question: StoreQuestion?, _ found: ArchiveReader.Found
    ) {
        // What was read is committed: it waits for nothing.
        switch (found, question) {
        case (.claims(let claims), .claims(let question)?):
            let (answer, body) = question.answerWithPrizes(reply, claims)
            deliver(answer, body: body, needs: .now)
        case (.orders(let orders, let asOf), .orders(var question)?):
            question.saysEnded = shared.settings.rules.has(.endedReservations)
            switch question.answer(reply, orders, asOf: asOf) {
            case .reply(let answer, let body): deliver(answer, body: body, needs: .now)
            case .decide(let request, let payload): askAgain(request, payload)
            }
        case (.nothing(let why, _), _): refuse(reply.ticket, why)
        case (.claims, _), (.orders, _), (.retired, _), (.survey, _), (.names, _), (.rows, _),
            (.winners, _), (.titles, _):
            preconditionFailure("an answer to another question")
        }
        closeRun()
    }

    /// The owner of an order decides with what the store has said; whoever asked goes on waiting.
    final func askAgain(_ request: Request, _ payload: Payload?) {
        guard !isHalted else { return refuse(request.ticket, "the node stops") }
        if let payload {
            batch.append(request, payload: payload)
        } else {
            batch.requests.append(request)
        }
        scheduleTick()
    }

    private final func refuse(_ ticket: Ticket, _ why: String) {
        let refusal = Reply(ticket: ticket, shape: .error, error: .tryAgain)
        deliver(refusal, body: .text(why), needs: .now)
    }
}
