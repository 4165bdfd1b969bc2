import EdgeMachine
import EdgeMemory
import EdgeTypes
import Pools
import Procedures

/// Runs all work of several steps on one event loop: procedures, the cashier's work, checked
/// payments and refunds, listings, winners, and lookups in the archive.
///
/// It does no I/O, so the server and the simulator both run it. A grab does not pass through it.
package final class Coordinator {
    /// The connection slot of the tickets of its own requests. No connection has it.
    package static let askSlot = UInt32.max
    /// With `askSlot`, this generation marks the tickets of phones' shared looks at pools.
    package static let phonesLookGeneration: UInt16 = 2
    /// The most requests of its own that wait for a reply.
    package static let askLimit = 65_536

    package let settings: CoordinatorSettings
    unowned let host: any CoordinatorHost
    private let core: UInt16
    private(set) var isHalted = false

    /// What to do with the reply to each of its requests, by the ticket's position.
    private var asks: [UInt32: (CoreAnswer) -> Void] = [:]
    private var nextAsk: UInt32 = 0
    /// The replies that leave together in the loop's next turn.
    private var replies: [(answer: CoreAnswer, ticket: Ticket)] = []
    /// Listings of pools, of which the first is running.
    var listings: [(ticket: Ticket, listing: PoolListing)] = []
    /// The trades whose bills are being reconciled.
    var bills: Set<String> = []
    /// Reads that were rejected because too many wait, or because their client asks too often.
    package internal(set) var shedReads: UInt64 = 0

    package private(set) lazy var callbacks = CallbackQueue(host)
    package private(set) lazy var winners = WinnerLists(self)
    package private(set) lazy var prizes = PrizeAnnouncer(self)
    private(set) lazy var winnerScans = WinnerScans(self)
    private lazy var looks = LoopReads<PoolLook>(self) { [unowned self] in
        ask($0.request, generation: $0.isOfPhone ? Self.phonesLookGeneration : 0, then: $1)
    }

    /// - Parameter host: it must outlive the coordinator's work.
    package init(core: UInt16, settings: CoordinatorSettings, host: any CoordinatorHost) {
        (self.core, self.settings, self.host) = (core, settings, host)
    }

    package var openAsks: Int { asks.count }

    /// The shared reads, by their label in the metrics.
    package var readSharing: [(kind: String, counts: ReadCounts)] {
        [
            ("pool", looks.counts), ("winners", winners.reads.counts),
            ("winners_home", winnerScans.reads.counts),
        ]
    }

    /// Sends a request to the core that owns its subject, as a client would. It sets the ticket.
    package func ask(
        _ request: Request, _ payload: Payload? = nil, generation: UInt16 = 0,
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
            core: core, generation: generation, connection: Self.askSlot, position: nextAsk)
        nextAsk &+= 1
        host.submit(request, payload)
    }

    /// Sends several requests at once. Their replies are in the order of arrival.
    func ask(all requests: [(Request, Payload?)], then: @escaping ([CoreAnswer]) -> Void) {
        precondition(!requests.isEmpty)
        var answers: [CoreAnswer] = []
        for (request, payload) in requests {
            ask(request, payload) {
                answers.append($0)
                if answers.count == requests.count { then(answers) }
            }
        }
    }

    /// Takes the reply to one of its requests, once that reply is committed.
    package func receive(_ answer: CoreAnswer, to ticket: Ticket) {
        precondition(ticket.connection == Self.askSlot)
        asks.removeValue(forKey: ticket.position)?(answer)
    }

    /// Serves a client's `INFO` with a read that equal ones share. That includes what the read asks
    /// of the store, if the pool has retired.
    package func look(_ request: Request, then: @escaping (CoreAnswer) -> Void) {
        precondition(request.operation == .poolInfo)
        let key = PoolLook(family: request.family, pool: request.pool, isOfPhone: request.ownOnly)
        looks.ask(key, isPaced: key.isOfPhone, then: then)
    }

    /// Sends a committed result to a client. It leaves in a later turn of the loop, because the
    /// client's connection may not have counted its request yet.
    package func reply(_ answer: CoreAnswer, to ticket: Ticket) {
        replies.append((answer, ticket))
        guard replies.count == 1 else { return }
        host.post { [self] in
            for (answer, ticket) in exchange(&replies, with: []) { replyNow(answer, to: ticket) }
        }
    }

    func replyNow(_ answer: CoreAnswer, to ticket: Ticket) {
        switch answer {
        case .ok: host.reply(Reply(ticket: ticket, shape: .ok), nil)
        case .body(let value): host.reply(Reply(ticket: ticket, shape: .body), value)
        case .outcome(let outcome):
            host.reply(Reply(ticket: ticket, shape: .outcome, outcome: outcome), nil)
        case .error(let code, let text):
            host.reply(Reply(ticket: ticket, shape: .error, error: code), .text(text))
        case .grab, .reserve: preconditionFailure("the core replies to these itself")
        }
    }

    /// Call it every `RequestTimeout.sweepMs`.
    package func sweep() {
        looks.sweep()
        callbacks.sweep()
        winners.reads.sweep()
    }

    /// The node stops. Open requests may have been applied, so their outcome is unknown.
    package func halt() {
        isHalted = true
        for (_, then) in exchange(&asks, with: [:]).sorted(by: { $0.key < $1.key }) {
            then(.error(.unknown, "the node stops"))
        }
    }

    /// Drops the open requests without a reply, which frees them. For a host that goes away.
    package func discardWork() { (isHalted, asks) = (true, [:]) }

    var uptimeMs: Int64 { Int64(host.uptimeNs / 1_000_000) }

    func wait(ms: Int64, then: @escaping () -> Void) {
        host.wait(ns: UInt64(max(0, ms)) * 1_000_000, then: then)
    }
}

/// What makes two `INFO`s equal. Phones and back ends read apart, since the home paces only phones.
private struct PoolLook: Hashable {
    let family: PoolFamily
    let pool: PoolKey
    let isOfPhone: Bool

    var request: Request {
        Request(
            ticket: .unassigned, operation: .poolInfo, family: family, pool: pool,
            ownOnly: isOfPhone)
    }
}
