import EdgeLedger
import EdgeMemory
import EdgeTypes
import NIOCore
import Pools
import StoreQueries

/// Replies about pools that this node does not hold: retired ones, and small ones of other shards.
extension ServerLoop {
    /// The most listings that wait on one loop. They run one at a time.
    private static let mostListings = 1_024
    /// How many shards a listing asks at once.
    private static let shardsAtOnce = 256
    private static let noStore = "the pool is archived, and this node has no store to read it from"
    /// How often, and after which pause, a query is repeated for a store that lacks a recent entry.
    private static let storeAttempts = 20
    private static let storePause = TimeAmount.milliseconds(100)

    /// Looks a pool up in the store, and replies as the core would have.
    final func askStore(_ ticket: Ticket, _ question: RetiredQuestion, attempt: Int = 1) {
        guard let archive = shared.settings.archive else {
            return finish(ticket, .error(.tryAgain, Self.noStore))
        }
        let rules = shared.settings.rules
        let seen = [question.last] + (question.marks ?? [])
        archive.read(
            seen: seen, importance: storeImportance(of: ticket), urgentOn: loopIfUrgent(ticket)
        ) { history in
            try history.checkGaps(ofRetired: question.pool, on: EntryID.shard(of: question.last))
            let visits = try question.survey(ticket, history)
            guard visits.isEmpty else { return .survey(visits) }
            let answer = try question.answer(ticket, from: history, rules: rules)
            return .retired(try ExportedList.checking(answer, of: question.pool, in: history))
        } then: { [self] found in
            eventLoop.execute { [self] in answerRetired(ticket, question, found, attempt) }
        }
    }

    private final func answerRetired(
        _ ticket: Ticket, _ question: RetiredQuestion, _ found: ArchiveReader.Found, _ attempt: Int
    ) {
        switch found {
        case .retired(.reply(let reply, let body)): deliver(reply, body: body, needs: .now)
        case .retired(.again(let request, let payload)): askAgain(request, payload)
        case .survey(let visits): survey(visits[...], ticket, question)
        case .nothing(_, .behind)
        where question.followsRefunds && attempt < Self.storeAttempts && !isHalted:
            eventLoop.scheduleTask(in: Self.storePause) { [self] in
                askStore(ticket, question, attempt: attempt + 1)
            }
        default:
            let refusal = Reply(ticket: ticket, shape: .error, error: question.failure)
            deliver(refusal, body: .text(found.problem), needs: .now)
        }
        closeRun()
    }

    /// Collects the marks of a retired SKU's slices, and then reads the store again.
    private final func survey(
        _ visits: ArraySlice<Request>, _ ticket: Ticket, _ question: RetiredQuestion
    ) {
        guard !visits.isEmpty else { return askStore(ticket, question) }
        let some = visits.prefix(Self.shardsAtOnce)
        var answers: [CoreAnswer] = []
        for visit in some {
            ask(visit, payload: nil) { [self] answer in
                answers.append(answer)
                guard answers.count == some.count else { return }
                var (question, marks) = (question, question.marks ?? [])
                for answer in answers {
                    guard case .body(.integer(let mark)) = answer else {
                        return finish(ticket, answer)
                    }
                    marks.append(mark)
                }
                question.marks = marks
                survey(visits.dropFirst(some.count), ticket, question)
            }
        }
    }

    /// Delivers a body or an error that waits for nothing.
    final func finish(_ ticket: Ticket, _ answer: CoreAnswer) {
        if case .body(let value) = answer {
            deliver(Reply(ticket: ticket, shape: .body), body: value, needs: .now)
        } else {
            var (code, text) = (ErrorCode.tryAgain, "the reply cannot be read; try again")
            // These requests change nothing, so a broken link leaves no doubt.
            if case .error(let given, let detail) = answer {
                (code, text) = (given == .unknown ? .tryAgain : given, detail)
            }
            deliver(
                Reply(ticket: ticket, shape: .error, error: code), body: .text(text), needs: .now)
        }
        closeRun()
    }

    /// Replies with the row of a pool's home shard, if that shard serves all of the pool: it has
    /// one slice or has retired. A rain comes before a SKU of the same name.
    final func reply(to ticket: Ticket, homeOf name: Text64, rain: Value, stock: Value) {
        Task { [self] in
            var found = await home(.rain, name, rain, ticket)
            if case .error(.noRain, _) = found {
                let sale = await home(.stock, name, stock, ticket)
                switch sale {
                case .error(.noStock, _): break
                default: found = sale
                }
            }
            eventLoop.execute { [self, found] in finish(ticket, found) }
        }
    }

    private final func home(_ family: PoolFamily, _ name: Text64, _ row: Value, _ ticket: Ticket)
        async -> CoreAnswer
    {
        let request = Request(
            ticket: ticket, operation: .poolInfo, family: family, pool: .of(family, name))
        let info = await ask(request, payload: nil)
        guard case .body(.map(let fields)) = info else { return info }
        let isAtHome =
            fields.contains(.init("slices", .integer(1)))
            || fields.contains(.init("state", .text("closed")))
        return isAtHome ? .body(row) : .error(.tryAgain, "the pool is being set up")
    }

    // MARK: Listings

    final func list(_ ticket: Ticket, _ listing: PoolListing) {
        guard listings.count < Self.mostListings else {
            let text = "\(Self.mostListings) listings are waiting, which is the limit; try again"
            return finish(ticket, .error(.tryAgain, text))
        }
        listings.append((ticket, listing))
        if listings.count == 1 { runListing() }
    }

    private final func runListing() {
        guard let (ticket, listing) = listings.first else { return }
        let shards = shared.settings.profile.shards
        let archive = shared.settings.archive
        Task { [self] in
            let page = await page(listing, ticket, shards: shards, archive)
            eventLoop.execute { [self] in
                listings.removeFirst()
                runListing()
                finish(ticket, page)
            }
        }
    }

    private final func page(
        _ listing: PoolListing, _ ticket: Ticket, shards: Int, _ archive: ArchiveReader?
    ) async -> CoreAnswer {
        for share in listing.shares(shards: shards) {
            var parts: [PoolListing.Part] = []
            for first in stride(from: 0, to: shards, by: Self.shardsAtOnce) {
                let some = first..<min(shards, first + Self.shardsAtOnce)
                for answer in await ask(
                    some.map { listing.request(ShardID($0), share: share, ticket) })
                {
                    guard case .body(let value) = answer else { return answer }
                    guard let part = PoolListing.Part(value) else {
                        return .error(.tryAgain, "a node runs an earlier release; try again")
                    }
                    parts.append(part)
                }
            }
            let seen = parts.compactMap(\.recorded)
            if !seen.isEmpty, listing.state == nil || listing.state == .closed {
                guard let archive else { return .error(.tryAgain, Self.noStore) }
                let found = await Self.closedPools(listing, seen: seen, archive)
                guard case .names(let names) = found else {
                    return .error(.tryAgain, found.problem)
                }
                parts.append(PoolListing.Part(names, count: listing.count))
            }
            if let page = listing.page(parts) { return .body(page) }
        }
        return .error(.tryAgain, "a shard sent too few names; try again")
    }

    /// The answers come in any order.
    private final func ask(_ requests: [(Request, Payload)]) async -> [CoreAnswer] {
        await withTaskGroup(of: CoreAnswer.self) { group in
            for (request, payload) in requests {
                group.addTask { await self.ask(request, payload: payload) }
            }
            var answers: [CoreAnswer] = []
            for await answer in group { answers.append(answer) }
            return answers
        }
    }

    private static func closedPools(
        _ listing: PoolListing, seen: [Int64], _ archive: ArchiveReader
    ) async -> ArchiveReader.Found {
        await withCheckedContinuation { continuation in
            archive.read(seen: seen) { history in
                .names(
                    try history.closedPools(
                        listing.family, after: listing.after, limit: listing.count + 1))
            } then: { found in
                continuation.resume(returning: found)
            }
        }
    }
}

extension ArchiveReader.Found {
    /// Why the store gave no result.
    fileprivate var problem: String {
        guard case .nothing(let why, _) = self else {
            preconditionFailure("a result of another query")
        }
        return why
    }
}
