import EdgeCore
import EdgeLedger
import EdgeMemory
import EdgeStores
import EdgeTypes
import NIOCore
import Pools

/// Replies about rains that this node does not hold: retired ones, and small ones of other shards.
extension ServerLoop {
    /// The most listings that wait on one loop. They run one at a time.
    private static let mostListings = 1_024
    /// How many shards a listing asks at once.
    private static let shardsAtOnce = 256
    private static let noStore = "the rain is archived, and this node has no store to read it from"

    /// Looks a rain up in the store, and replies as the core would have.
    final func askStore(_ ticket: Ticket, _ question: RetiredQuestion) {
        guard let archive = shared.settings.archive else {
            return finish(ticket, .error(.tryAgain, Self.noStore))
        }
        archive.read(seen: [question.last]) { history in
            guard let rain = try history.retiredRain(question.pool) else {
                let shard = EntryID.shard(of: question.last)
                return .rain(nil, [], asOf: try history.watermarks()[shard].sequence)
            }
            let claims = try question.claimsQuestion(rain).map { asked in
                try history.claims(
                    of: asked.user, text: asked.userText, pool: asked.pool, from: asked.first,
                    through: asked.last)
            }
            return .rain(rain, claims ?? [], asOf: 0)
        } then: { [self] found in
            eventLoop.execute { [self] in answerRetired(ticket, question, found) }
        }
    }

    private final func answerRetired(
        _ ticket: Ticket, _ question: RetiredQuestion, _ found: ArchiveReader.Found
    ) {
        guard case .rain(let rain, let claims, let asOf) = found else {
            return finish(ticket, .error(.tryAgain, found.problem))
        }
        switch question.answer(ticket, rain, claims, asOf: asOf) {
        case .reply(let reply, let body): deliver(reply, body: body, needs: .now)
        case .create(let request, let payload): askAgain(request, payload)
        }
        closeRun()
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

    /// Replies with `value` if the rain's home shard knows it as a rain of one slice.
    final func reply(_ value: Value, to ticket: Ticket, ifRainExists key: PoolKey) {
        Task { [self] in
            let info = await ask(
                Request(ticket: ticket, operation: .poolInfo, pool: key), payload: nil)
            var found = info
            if case .body(.map(let fields)) = info {
                found =
                    fields.contains(Value.Field("slices", .integer(1)))
                    ? .body(value) : .error(.tryAgain, "the rain is being set up")
            }
            eventLoop.execute { [self, found] in finish(ticket, found) }
        }
    }

    // MARK: Listings

    final func list(_ ticket: Ticket, _ listing: RainListing) {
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
        _ listing: RainListing, _ ticket: Ticket, shards: Int, _ archive: ArchiveReader?
    ) async -> CoreAnswer {
        for share in listing.shares(shards: shards) {
            var parts: [RainListing.Part] = []
            for first in stride(from: 0, to: shards, by: Self.shardsAtOnce) {
                let some = first..<min(shards, first + Self.shardsAtOnce)
                for answer in await ask(
                    some.map { listing.request(ShardID($0), share: share, ticket) })
                {
                    guard case .body(let value) = answer else { return answer }
                    guard let part = RainListing.Part(value) else {
                        return .error(.tryAgain, "a node runs an earlier release; try again")
                    }
                    parts.append(part)
                }
            }
            let seen = parts.compactMap(\.recorded)
            if !seen.isEmpty, listing.state == nil || listing.state == .closed {
                guard let archive else { return .error(.tryAgain, Self.noStore) }
                let found = await Self.closedRains(listing, seen: seen, archive)
                guard case .names(let names) = found else {
                    return .error(.tryAgain, found.problem)
                }
                parts.append(RainListing.Part(names, count: listing.count))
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

    private static func closedRains(
        _ listing: RainListing, seen: [Int64], _ archive: ArchiveReader
    ) async -> ArchiveReader.Found {
        await withCheckedContinuation { continuation in
            archive.read(seen: seen) { history in
                .names(try history.closedRains(after: listing.after, limit: listing.count + 1))
            } then: { found in
                continuation.resume(returning: found)
            }
        }
    }
}

extension ArchiveReader.Found {
    /// Why the store gave no result.
    fileprivate var problem: String {
        guard case .nothing(let why) = self else {
            preconditionFailure("a result of another query")
        }
        return why
    }
}
