import EdgeMachine
import EdgeTypes
import Pools
import Procedures

/// Listings, whose pages are collected from all shards.
extension Coordinator {
    /// The most shards that one page of a domain's listing asks.
    private static let shardsPerPage = 1_024
    /// The most listings of pools that wait. They run one at a time.
    private static let mostListings = 1_024
    /// How many shards a listing of pools, or a survey, asks at once.
    static let shardsAtOnce = 256

    // MARK: The domains' listings

    /// Asks one shard after the other until the page is full. A cursor is a shard's number in its high
    /// 32 bits, and a position in that shard in its low ones.
    func list(
        _ command: DeclaredCommand, _ arguments: CommandArguments,
        then: @escaping (CoreAnswer) -> Void
    ) {
        let (shards, count) = (UInt64(settings.shards), Int(arguments.number("count") ?? 100))
        let first = arguments.number("cursor") ?? 0
        guard (first >> 32) < shards else {
            let text = "CURSOR \(first) is not from this listing; begin with 0"
            return then(.error(.badArgument, text))
        }
        func collect(from cursor: UInt64, after names: [Value], asked: Int) {
            let shard = cursor >> 32
            guard asked < Self.shardsPerPage, names.count < count, shard < shards else {
                let next = Value.text(shard < shards ? String(cursor) : "0")
                return then(.body(.array([next, .array(names)])))
            }
            let part = Command.Page(
                position: UInt32(truncatingIfNeeded: cursor), count: count - names.count)
            do throws(ArgumentError) {
                let (request, payload) = try command.request(
                    arguments, .unassigned, shard: ShardID(shard), page: part)
                ask(request, .command(payload)) { answer in
                    guard case .body(.array(let fields)) = answer,
                        case .array(let more)? = fields.last
                    else { return then(answer) }
                    var next = (shard + 1) << 32
                    if case .integer(let position)? = fields.first {
                        next = (shard << 32) | UInt64(UInt32(truncatingIfNeeded: position))
                    }
                    collect(from: next, after: names + more, asked: asked + 1)
                }
            } catch {
                then(.error(.badArgument, error.description))
            }
        }
        collect(from: first, after: [], asked: 0)
    }

    // MARK: Listings of pools

    func list(_ listing: PoolListing, for ticket: Ticket) {
        guard listings.count < Self.mostListings else {
            let text = "\(Self.mostListings) listings are waiting, which is the limit; try again"
            return replyNow(.error(.tryAgain, text), to: ticket)
        }
        listings.append((ticket, listing))
        if listings.count == 1 { runListing() }
    }

    private func runListing() {
        guard let (ticket, listing) = listings.first else { return }
        page(of: listing, shares: listing.shares(shards: settings.shards)[...]) { [self] page in
            // Not at once: listings that fail in their first step would recurse through the queue.
            host.post { [self] in
                listings.removeFirst()
                runListing()
                replyNow(page.ofRead, to: ticket)
            }
        }
    }

    /// Tries one share of names for each shard after the other, until the page is full.
    private func page(
        of listing: PoolListing, shares: ArraySlice<Int>, parts: [PoolListing.Part] = [],
        then: @escaping (CoreAnswer) -> Void
    ) {
        guard let share = shares.first else {
            return then(.error(.tryAgain, "a shard sent too few names; try again"))
        }
        guard parts.count < settings.shards else {
            return addClosedPools(to: parts, of: listing, failed: then) { [self] in
                if let page = listing.page($0) { return then(.body(page)) }
                page(of: listing, shares: shares.dropFirst(), then: then)
            }
        }
        let some = parts.count..<min(settings.shards, parts.count + Self.shardsAtOnce)
        let requests = some.map { shard -> (Request, Payload?) in
            let (request, payload) = listing.request(ShardID(shard), share: share, .unassigned)
            return (request, payload)
        }
        ask(all: requests) { [self] answers in
            var parts = parts
            for answer in answers {
                guard case .body(let value) = answer else { return then(answer) }
                guard let part = PoolListing.Part(value) else {
                    return then(.error(.tryAgain, "a shard's reply is malformed; try again"))
                }
                parts.append(part)
            }
            page(of: listing, shares: shares, parts: parts, then: then)
        }
    }

    private func addClosedPools(
        to parts: [PoolListing.Part], of listing: PoolListing,
        failed: @escaping (CoreAnswer) -> Void, then: @escaping ([PoolListing.Part]) -> Void
    ) {
        let seen = parts.compactMap(\.recorded)
        guard !seen.isEmpty, listing.state == nil || listing.state == .closed else {
            return then(parts)
        }
        guard settings.hasStore else { return failed(.error(.tryAgain, Self.noStore)) }
        host.read(ReadTerms(seen: seen)) {
            try $0.closedPools(listing.family, after: listing.after, limit: listing.count + 1)
        } then: { result in
            switch result {
            case .success(let names): then(parts + [PoolListing.Part(names, count: listing.count)])
            case .failure(let failure): failed(.error(.tryAgain, failure.text))
            }
        }
    }
}
