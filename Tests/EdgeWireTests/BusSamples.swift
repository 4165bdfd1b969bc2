import EdgeMemory
import EdgeTypes

/// Random messages between nodes.
struct BusSamples {
    var random: SampleRandom

    init(seed: UInt64) { random = SampleRandom(seed: seed) }

    /// A message and what lies beside it.
    struct Sample {
        var message: BusMessage
        var attached: [UInt8] = []
    }

    /// How many kinds `sample(_:)` tells apart.
    static let kinds = 14 + payloads + frames + replicas
    private static let payloads = 11
    private static let frames = 28
    private static let replicas = 7

    mutating func below(_ bound: Int) -> Int { Int(random.next() % UInt64(bound)) }

    mutating func shard() -> ShardID { ShardID(below(Limits.shards)) }

    mutating func sample(_ kind: Int) -> Sample {
        switch kind {
        case 0: return Sample(message: .request(id: random.any(), hops: random.any(), request()))
        case 1: return Sample(message: .request(id: random.any(), hops: random.any(), grab()))
        case 2: return Sample(message: .reply(id: random.any(), reply(), nil))
        case 3: return Sample(message: .reply(id: random.any(), reply(), value(depth: 1)))
        case 4, 5:
            let bytes = bytes(8 * below(40))
            return Sample(
                message: .entries(shard(), epoch: random.any(), first: random.any()),
                attached: bytes)
        case 6, 7, 8:
            let bytes = bytes(below(300))
            let offset = UInt64(random.any(UInt32.self))
            let copy = BusCopy(
                epoch: random.any(), last: random.any(), offset: offset,
                totalBytes: offset + UInt64(bytes.count) + UInt64(random.any(UInt16.self)))
            return Sample(message: .copy(shard(), copy), attached: bytes)
        case 9: return Sample(message: .beacon(number: random.any()))
        case 10: return Sample(message: .beaconAnswer(number: random.any()))
        case 11:
            let report = LinkReport(
                nodes: 40, unreached: (0..<40).filter { _ in below(8) == 0 },
                isSteady: random.flag(), isSidelined: random.flag())
            let all: [BusMessage] = [.ping, .probe(padding: 8 * below(20)), .links(report)]
            return Sample(message: all[below(3)])
        case 12:
            let positions = (0..<below(9)).map { _ in
                ShardPosition(
                    shard: shard(), epoch: random.any(), last: random.any(), greeting: random.any())
            }
            return Sample(message: random.flag() ? .pong : .positions(positions))
        case 13: return Sample(message: .closing)
        case 14..<(14 + Self.payloads):
            let payload = payload(kind - 14)
            return Sample(
                message: .command(id: random.any(), hops: random.any(), request(), payload))
        case ..<(14 + Self.payloads + Self.frames):
            return Sample(message: .frame(shard(), frame(kind - 14 - Self.payloads)))
        default:
            let which = kind - 14 - Self.payloads - Self.frames
            return Sample(message: .replica(shard(), replica(which)))
        }
    }

    mutating func bytes(_ count: Int) -> [UInt8] { (0..<count).map { _ in random.any() } }

    mutating func grab() -> Request {
        var grab = Request(
            ticket: Ticket(core: 0, generation: 0, connection: 0, position: 0), operation: .grab,
            pool: random.pool(), user: random.any(), region: random.any(),
            requestHash: random.any(), ownOnly: random.flag())
        grab.targetPlusOne = random.any()
        return grab
    }

    mutating func request() -> Request {
        Request(
            ticket: Ticket(core: 0, generation: 0, connection: 0, position: 0),
            operation: Operation.allCases[below(Operation.allCases.count)],
            family: random.flag() ? .rain : .stock, pool: random.pool(), user: random.any(),
            region: random.any(), quantity: random.any(), amountFen: random.any(),
            order: random.order(), requestHash: random.any(), ownOnly: random.flag())
    }

    mutating func reply() -> Reply {
        Reply(
            ticket: Ticket(core: 0, generation: 0, connection: 0, position: 0),
            shape: ReplyShape(rawValue: UInt8(below(7))) ?? .grab,
            outcome: Outcome.allCases[below(Outcome.allCases.count)],
            error: ErrorCode.allCases[below(ErrorCode.allCases.count)], waitsForJournal: false,
            fen: random.any(), packet: random.any(), timeMs: random.any(), order: random.order())
    }

    mutating func string() -> String {
        let letters: [String] = ["a", "Z", "0", "é", "包", "🧧", "\0", "\n", "\""]
        return (0..<below(12)).map { _ in letters[below(letters.count)] }.joined()
    }

    mutating func value(depth: Int) -> Value {
        switch below(depth < 5 ? 6 : 3) {
        case 0: return random.flag() ? .null : .boolean(random.flag())
        case 1: return .integer(random.any())
        case 2: return .text(string())
        case 3: return .array((0..<below(4)).map { _ in value(depth: depth + 1) })
        default:
            return .map(
                (0..<below(4)).map { _ in Value.Field(string(), value(depth: depth + 1)) })
        }
    }

    private mutating func payload(_ kind: Int) -> Payload {
        switch kind {
        case 0: .definition(random.definition(), actor: random.text())
        case 1:
            .alteration(
                opensMs: random.flag() ? random.any() : nil,
                closesMs: random.flag() ? random.any() : nil,
                limit: random.flag() ? random.any() : nil, actor: random.text())
        case 2: .actor(random.text())
        case 3: .text(random.text())
        case 4: .recalled(random.text(), recalled())
        case 8:
            .namedRefund(
                NamedRefund(
                    request: random.text(), payment: random.text(),
                    recalled: random.flag() ? recalled() : nil,
                    dueFen: random.flag() ? random.any() : nil))
        case 9:
            .command(
                DomainCommand(
                    domain: DomainID(rawValue: random.any()), verb: random.any(),
                    arguments: bytes(below(40))))
        case 5: .trace(random.trace())
        case 10: noted()
        case 6: .user(random.userText(), random.flag() ? random.trace() : nil)
        default:
            .listing(after: random.text(), state: PoolState(rawValue: random.any() % 8))
        }
    }

    private mutating func noted() -> Payload {
        let hasDue = random.flag()
        let items = (0..<below(3)).map { line in
            let sku = Text64("sku\(line)")
            return CartItem(
                sku: sku, pool: .of(.stock, sku), quantity: random.any(),
                dueFen: hasDue ? Fen(below(900)) : nil)
        }
        var tags = UserTags()
        for _ in 0..<below(3) { tags.append(hash: random.any()) }
        guard
            let options = ReserveOptions(
                note: items.count == 2 ? nil : OrderNote("北京\(string())".utf8),
                priceFen: random.flag() ? Fen(below(900)) : nil, items: items,
                replaces: random.flag() ? OrderID(rawValue: random.any()) : nil,
                tags: random.flag() ? tags : nil)
        else { preconditionFailure() }
        return .options(
            options, random.flag() ? random.userText() : nil, random.flag() ? random.trace() : nil)
    }

    private mutating func recalled() -> RecalledOrder {
        let known: [RecalledOrder.Known] = [
            .new, .bought, .refused, .refund(amountFen: random.any(), restocked: random.any()),
        ]
        return RecalledOrder(
            place: ArchivedSlice(pool: random.pool(), slice: random.any()), user: random.any(),
            quantity: random.any(), priceFen: random.any(), state: random.any(),
            paidFen: random.any(), refundedFen: random.any(), restocked: random.any(),
            known: known[below(known.count)], asOf: random.any())
    }

    private mutating func frame(_ kind: Int) -> ShardMessage {
        let pool = random.pool()
        let slice = random.any(UInt32.self)
        switch kind {
        case 0: return .open(random.definition(), slice: slice, random.control())
        case 1: return .control(pool, slice: slice, random.control())
        case 2: return .allotment(random.transfer())
        case 3: return .returnTaken(pool, slice: slice, number: random.any())
        case 4:
            return .recall(
                Recall(pool: pool, part: random.any(), round: random.any(), after: random.any()))
        case 5: return .inquire(pool, slice: slice, inquiry: random.any())
        case 6: return .opened(pool, slice: slice)
        case 7: return .controlled(pool, slice: slice, version: random.any())
        case 8: return .allotmentTaken(pool, slice: slice, number: random.any())
        case 9: return .returned(random.transfer())
        case 10:
            var asked = UnitsAsked(
                pool: pool, slice: slice, after: random.any(), wanted: random.any(),
                least: random.any(Int64.self) & .max)
            asked.isEarly = random.flag()
            return .ask(asked)
        case 11:
            let slices = (0..<below(9)).map { _ in
                SweptSlice(
                    slice: random.any(), returnNumber: random.any(), isQuiet: random.flag(),
                    isFinal: random.flag())
            }
            return .swept(
                Sweep(pool: pool, part: random.any(), round: random.any(), slices: slices))
        case 13: return .freed(pool, slice: slice, generation: random.any())
        case 14: return .soldOut(pool, random.soldOut())
        case 16:
            return .askWinners(
                WinnersAsked(
                    pool: pool, slice: slice, node: random.any(), back: random.any(),
                    number: random.any(), epoch: random.any(), generation: random.any(),
                    mark: random.any()))
        case 17:
            return .winners(
                Winners(
                    pool: pool, slice: slice, number: random.any(), epoch: random.any(),
                    generation: random.any(), shardEpoch: random.any(), version: random.any(),
                    mark: random.any(), validNs: random.any(),
                    words: (0..<below(40)).map { _ in random.any() }))
        case 21:
            let recall = Recall(
                pool: pool, part: random.any(), round: random.any(), after: random.any())
            return .recallBranch(recall, random.any(), wanted: random.any())
        case 23:
            let messages: [RetirementMessage] = [
                .archived(random.retiredSlice()), .verify(nonce: random.any()),
                .live(nonce: random.any()), .drop, .forget,
            ]
            return .retirement(
                pool, holder: SliceAddress(encoded: slice), messages[below(messages.count)])
        case 24, 25:
            var progress = DrawProgress()
            (progress.round, progress.delayMs) = (Int64(below(9_000)), Int64(below(9_000)) - 4_000)
            (progress.phase, progress.salt) = (random.flag() ? .drawing : .ended, random.bits())
            var tally = DrawTally(poll: random.any(), progress: progress)
            (tally.entrants, tally.hasUnits) = (random.any(), random.flag())
            (tally.creditNumber, tally.returnNumber) = (random.any(), random.any())
            let poll = DrawPoll(id: random.any(), progress: progress, countsEligible: random.flag())
            return random.flag()
                ? .drawPoll(pool, slice: slice, poll) : .drawTally(pool, slice: slice, tally)
        case 27:
            var subtotal = Subtotal(
                pool: pool, inquiry: random.any(),
                unvisited: (0..<below(9)).map { _ in random.any() })
            subtotal.counted = (0..<below(9)).map { _ in random.any() }
            subtotal.archivedSlices = UInt32(below(subtotal.counted.count + 1))
            (subtotal.totals.held, subtotal.totals.grantedFen) = (random.any(), random.any())
            if random.flag() {
                subtotal.draw = DrawStanding(
                    round: random.any(), phase: .sealed, entrants: 7, drawsAtMs: random.any())
            }
            return .subtotal(subtotal)
        case 26:
            var standing = SliceStanding(quarantines: random.any(), isLost: random.flag())
            standing.draw = DrawStanding(
                round: random.any(), phase: .sealed, entrants: Int64(below(9_000)),
                drawsAtMs: random.any())
            return .report(pool, slice: slice, inquiry: random.any(), SliceTotals(), standing)
        case 18: return .renew(pool, part: random.any())
        case 12:
            var totals = SliceTotals()
            totals.credited = random.any()
            totals.held = random.any()
            totals.granted = random.any()
            totals.grantedFen = random.any()
            totals.pending = random.any()
            totals.returned = random.any()
            totals.quarantined = random.any()
            totals.quarantinedFen = random.any()
            totals.retired = random.any()
            totals.retiredFen = random.any()
            return .report(
                pool, slice: slice, inquiry: random.any(), totals,
                SliceStanding(
                    quarantines: random.any(), isLost: random.flag(), isArchived: random.flag()))
        case 19:
            return .resolve(
                pool, slice: slice,
                Resolve(
                    inquiry: random.any(), quarantines: random.any(),
                    resolution: random.flag() ? .release : .retire, actor: random.text()))
        case 22:
            return .outbox(
                OutboxBatch(
                    from: random.any(), to: random.any(), acknowledged: random.any(),
                    records: (0..<below(4)).map { _ in random.record() }))
        case 20: return .resolved(pool, slice: slice, inquiry: random.any())
        default:
            return .announce(random.definition(), random.control(), closed: random.flag())
        }
    }

    private mutating func configuration() -> ShardConfiguration {
        let members = (0..<(1 + below(Limits.replicas))).map { _ in
            ReplicaID(node: random.any(), boot: random.any())
        }
        return ShardConfiguration(
            shard: shard(), epoch: random.any(), primary: members[below(members.count)],
            members: members, isSealed: random.flag())
    }

    private mutating func replica(_ kind: Int) -> ReplicaMessage {
        switch kind {
        case 0:
            .begin(
                configuration(), last: random.any(), asLearner: random.flag(),
                greeting: random.any(),
                vouch: random.flag()
                    ? LogVouch(boot: random.any(), least: random.any(), most: random.any()) : nil)
        case 1: .copy(epoch: random.any(), last: random.any())
        case 2: .entries(epoch: random.any(), first: random.any(), count: random.any())
        case 3 where random.flag():
            .kept(epoch: random.any(), last: random.any(), greeting: random.any())
        case 3: .position(epoch: random.any(), last: random.any(), greeting: random.any())
        case 4 where random.flag():
            .holding(
                epoch: random.any(), logEpoch: random.any(), last: random.any(),
                isComplete: random.flag(), hasDiscarded: random.flag())
        case 4: [.diverged(epoch: random.any()), .resumed(epoch: 5)][below(2)]
        case 5: .stale(configuration())
        default:
            [.noted(epoch: random.any()), .seekCopy(epoch: 7), .takeOver(epoch: 9)][below(3)]
        }
    }
}
