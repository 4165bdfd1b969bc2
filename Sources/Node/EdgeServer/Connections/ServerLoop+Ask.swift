import EdgeCore
import EdgeMemory
public import EdgeTypes
import NIOCore

/// An answer to the admin plane that waits for the journal.
struct HeldAnswer {
    var position: UInt32
    var answer: CoreAnswer
}

/// The admin plane asks a loop's core as a client would, without a connection.
extension ServerLoop {
    /// A connection slot that no connection ever has.
    static let askSlot = UInt32.max
    /// With `askSlot`, this generation marks the tickets of phones' shared looks at pools.
    static let phonesLookGeneration: UInt16 = 2
    /// Questions that one loop keeps open at once.
    static let askLimit = 65_536

    /// Asks the cores, whichever owns what is asked for. From any thread.
    ///
    /// - Parameter request: its ticket is set here.
    public final func ask(_ request: Request, payload: Payload?) async -> CoreAnswer {
        await withCheckedContinuation { continuation in
            eventLoop.execute { [unowned self] in
                ask(request, payload: payload) { continuation.resume(returning: $0) }
            }
        }
    }

    /// The same on this loop. `then` is called once, on this loop.
    final func ask(
        _ request: Request, payload: Payload?, generation: UInt16 = 0,
        then: @escaping (CoreAnswer) -> Void
    ) {
        precondition(request.operation.takes(payload))
        guard !isHalted else { return then(.error(.tryAgain, "the node stops")) }
        guard asks.count < Self.askLimit else {
            return then(.error(.tryAgain, "too many questions are open"))
        }
        while asks[nextAsk] != nil { nextAsk &+= 1 }
        asks[nextAsk] = then
        var request = request
        request.ticket = Ticket(
            core: index, generation: generation, connection: Self.askSlot, position: nextAsk)
        nextAsk &+= 1
        if let payload {
            batch.append(request, payload: payload)
        } else {
            batch.requests.append(request)
        }
        scheduleTick()
    }

    /// Sends an answer that has waited for its commit already, to a ticket of any loop.
    final func deliver(_ answer: CoreAnswer, to ticket: Ticket) {
        var (reply, body): (Reply, Value?) = (Reply(ticket: ticket, shape: .ok), nil)
        switch answer {
        case .ok: break
        case .body(let value): (reply.shape, body) = (.body, value)
        case .outcome(let outcome): (reply.shape, reply.outcome) = (.outcome, outcome)
        case .error(let code, let text):
            (reply.shape, reply.error, body) = (.error, code, .text(text))
        case .grab, .reserve: preconditionFailure("the core replies to these itself")
        }
        // Later, because the caller may not have counted the request yet.
        eventLoop.execute { [self, reply, body] in
            guard ticket.core == index else {
                sendBack(RemoteReply(reply: reply, body: body), needs: .now)
                return scheduleTick()
            }
            deliver(reply, body: body, needs: .now)
            closeRun()
        }
    }

    /// The node stops: whoever waits for an answer gets none from it. What was asked may have
    /// been applied.
    final func refuseAsks() {
        // In any order: each is told the same.
        let open = asks
        asks = [:]
        for (_, then) in open { then(.error(.unknown, "the node stops")) }
    }

    final func answerAsk(_ reply: Reply, _ body: Value?, _ needs: Release) {
        let answer = HeldAnswer(
            position: reply.ticket.position, answer: CoreAnswer(reply, body))
        if needs.position == 0 || mayLeave(needs) {
            finishAsk(answer)
        } else {
            heldAnswers.append(Held(needs: needs, item: answer))
        }
    }

    final func finishAsk(_ held: HeldAnswer) {
        asks.removeValue(forKey: held.position)?(held.answer)
    }
}
