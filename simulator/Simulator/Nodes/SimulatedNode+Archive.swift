import EdgeCore
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Pools
import Strictness

/// An answer that waits for the store.
struct AskedStore {
    enum Question {
        case archived(StoreQuestion)
        case retired(RetiredQuestion)

        init?(_ body: Value) {
            guard
                let question = StoreQuestion(body).map(Self.archived)
                    ?? RetiredQuestion(body).map(Self.retired)
            else { return nil }
            self = question
        }

        var failure: ErrorCode {
            if case .retired(let question) = self { question.failure } else { .tryAgain }
        }

        var last: Int64 {
            switch self {
            case .archived(let question): question.last
            case .retired(let question): question.last
            }
        }
    }

    var reply: Reply
    var question: Question
}

/// Answers that only the store can give: what the server's loops do.
extension SimulatedNode {
    /// What a client asked has left memory.
    func askStore(_ reply: Reply, _ body: Value) {
        if let check = EligibilityCheck(body, reply.ticket) {
            let own = world.domains?.profile(of: reply.ticket)
            let (request, payload) = check.decide(
                hasTag: { $0 == own?.tag }, isSubscribed: { $0 == own?.room })
            return askAgain(reply, request, payload)
        }
        if let creation = GroupedCreation(body, reply.ticket) {
            return askAgain(reply, creation.request, creation.payload)
        }
        guard let question = AskedStore.Question(body) else {
            return world.fail("archive", "a question that is none: \(body)")
        }
        let number = askedStore.add(AskedStore(reply: reply, question: question))
        world.schedule(
            world.nowNs + world.storeQuestionNs(self),
            .storeAsked(node: index, boot: boot, number: number))
    }

    /// The store is there to be asked.
    func findInStore(_ number: UInt64) {
        if case .paused = state {
            return backlog.append(.storeAsked(node: index, boot: boot, number: number))
        }
        guard let asked = askedStore.take(number) else { return }
        let (reply, question) = (asked.reply, asked.question)
        let shard = EntryID.shard(of: question.last)
        guard !store.faults.isDown else {
            world.probe(.archiveUnanswered)
            return refuse(reply, "the store does not answer", question.failure)
        }
        guard store.marks[shard].sequence >= EntryID.sequence(of: question.last) else {
            world.probe(.archiveAheadOfStore)
            return refuse(reply, "the store has not come as far again", question.failure)
        }
        switch question {
        case .retired(var question):
            question.saysEnded = rules.has(.endedReservations)
            switch try? question.answer(
                reply.ticket, from: ModelRows(store: store),
                rules: rules)
            {
            case .reply(let answer, let body):
                if answer.shape == .grab, answer.outcome == .repeat {
                    world.probe(.archivedWinnerAnswered)
                }
                self.answer(answer, body)
            case .again(let request, let payload): askAgain(reply, request, payload)
            case nil: world.fail("archive", "the store's model has thrown an error")
            }
        case .archived(.claims(let question)):
            let claims = store.claims(question)
            if !claims.isEmpty { world.probe(.archivedWinnerAnswered) }
            let (answer, body) = question.answerWithPrizes(reply, claims)
            self.answer(answer, body)
        case .archived(.orders(var question)):
            question.saysEnded = rules.has(.endedReservations)
            let orders = store.orders(question)
            if !orders.isEmpty { world.probe(.archivedOrderAnswered) }
            switch question.answer(reply, orders, asOf: store.marks[shard].sequence) {
            case .reply(let answer, let body): self.answer(answer, body)
            case .decide(let request, let payload):
                // The owner may be far away, and a payment beside it.
                world.probe(.orderRecalled)
                askAgain(reply, request, payload)
            }
        }
    }

    private func askAgain(_ reply: Reply, _ request: Request, _ payload: Payload?) {
        let core = Int(reply.ticket.core)
        guard !isHalted, cores.indices.contains(core) else {
            return refuse(reply, "the node stops")
        }
        if let payload {
            cores[core].batch.append(request, payload: payload)
        } else {
            cores[core].batch.requests.append(request)
        }
        scheduleTick(core)
    }

    private func refuse(_ reply: Reply, _ text: String, _ code: ErrorCode = .tryAgain) {
        answer(Reply(ticket: reply.ticket, shape: .error, error: code), .text(text))
    }
}

private struct ModelRows: RetiredRows {
    let store: StoreModel

    func record(of pool: PoolKey) -> RetiredPool? { store.retiredRains[pool] }

    func sliceBooks(of pool: PoolKey) -> [SliceBooks] {
        store.fold.slices.filter { $0.pool == pool }.sorted { $0.slice < $1.slice }.map(\.books)
    }

    /// The model exports nothing.
    func exportedBeforeMs() -> UnixMs? { nil }

    func sequence(of shard: ShardID) -> UInt64 { store.marks[shard].sequence }

    func claims(_ question: ArchivedQuestion) -> [ArchivedClaim] { store.claims(question) }

    func orders(_ question: ArchivedOrders) -> [StoredOrder] { store.orders(question) }
}

extension Scenario {
    var smallRains: SmallRainSettings {
        var settings = SmallRainSettings(protocolAtStart: firstProtocol)
        if retiresRains { settings.unpacked = 0 }
        settings.hotRefusals = 8
        return settings
    }
}
