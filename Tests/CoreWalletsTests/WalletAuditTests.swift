import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Testing

@testable import CoreTestSupport
@testable import Wallets

@Suite("What the audit makes of the credits between two shards")
struct WalletAuditTests {
    /// The logs of a sender and a receiver, with entries separated by commas.
    ///
    /// The sender has `pay a 5`, `flush`, `ack N` and `renumber N`. The receiver has `get N a 5 …`,
    /// which without wallets is a record of another domain, and `skip N`. Both have `at SECONDS`, which
    /// sets the time, and `loss`. A log that ends with `end` is complete.
    struct Story: Sendable, CustomTestStringConvertible {
        let testDescription: String
        let logs: [String]
        let verdict: String

        init(_ name: String, _ sender: String, _ receiver: String, _ verdict: String) {
            (testDescription, logs, self.verdict) = (name, [sender, receiver], verdict)
        }
    }

    static let sound: [Story] = [
        .init("all has arrived", "pay a 5, flush, ack 1, end", "get 1 a 5, end", ""),
        .init("credits are merged", "pay a 5, pay b 1, pay a 2, flush", "get 1 a 7 b 1", ""),
        .init("not sent yet", "pay a 5, end", "end", "awaited 5"),
        .init("all nodes have stopped", "pay a 5, flush, end", "end", "awaited 5"),
        .init("the receiver has stopped", "pay a 5, flush, at 900", "end", "awaited 5"),
        .init("the receiver's store lags", "pay a 5, flush, ack 1, at 900, end", "", "awaited 5"),
        .init("the sender's store lags", "", "get 1 a 5, at 900, end", "early 5"),
        .init("the sender's clock is ahead", "at 28800", "get 1 a 5, end", "early 5"),
        .init("the cut is before the flush", "pay a 5", "get 1 a 7", "awaited 5, early 7"),
        .init(
            "another domain's record is acknowledged", "pay a 5, flush, ack 1, end", "get 1, end",
            "awaited 5"),
        .init("just within the age", "pay a 5, flush, at 60", "at 60", "awaited 5"),
        .init(
            "a lost transfer is retried under its old number", "loss, pay a 5, flush, ack 1, end",
            "get 1 a 5, end", ""),
    ]

    static let unsound: [Story] = [
        .init("both run, and it does not arrive", "pay a 5, flush, at 61", "at 61", "stuck a 5"),
        .init("it is never sent", "pay a 5, at 61", "at 61", "stuck a 5"),
        .init("the receiver has lost it", "pay a 5, flush, ack 1", "end", "missing a 5"),
        .init(
            "the receiver is long past it", "pay a 5, flush, ack 1, at 61", "at 61", "missing a 5"),
        .init(
            "the receiver has gone on after a loss", "pay a 5, flush, ack 1, at 3", "at 2, loss",
            "missing a 5"),
        .init(
            "equal credits follow a skipped one",
            "pay a 5, flush, ack 1, pay a 5, flush, ack 2, pay a 5, flush", "skip 1, get 2 a 5",
            "missing a 5, awaited 5"),
        .init("the sender has lost the debit", "end", "get 1 a 5", "doubled a -5"),
        .init("the sender is long past it", "at 61", "get 1 a 5, at 61", "doubled a -5"),
        .init(
            "a retry is renumbered", "loss, pay a 5, flush, renumber 2, ack 3",
            "get 1 a 5, get 2 b 1, get 3 a 5", "doubled a -5, doubled b -1"),
        .init(
            "errors of two wallets add up to zero", "loss, pay b 5, flush, ack 1", "get 1 a 5",
            "doubled a -5, missing b 5"),
        .init(
            "later credits do not hide them",
            "loss, pay b 5, flush, ack 1, pay b 5, flush, ack 2, pay a 5, flush",
            "get 1 a 5, get 2 b 5", "doubled a -5, missing b 5, awaited 5"),
    ]

    /// The payer is on shard 0 of 2, and the payees are on shard 1.
    private static func wallet(_ letter: Substring, on shard: ShardID = 1) -> WalletName {
        let names = (0...).lazy.compactMap { WalletName("user:\(letter)\($0)") }
        return names.first { $0.shard(of: 2) == shard } ?? WalletName(user: 0)
    }

    private func entry(_ words: [Substring], on shard: ShardID) -> Entry {
        let number = words.dropFirst().first.flatMap { UInt64($0) } ?? 0
        func progress(_ kind: OutboxProgress.Kind) -> Entry {
            .record(OutboxProgress(kind, peer: 1 - shard, number: number).record)
        }
        switch words[0] {
        case "pay":
            let transfer = Transfer(
                request: RequestMark(key: 1, values: 1), from: Self.wallet("p", on: 0),
                to: Self.wallet(words[1]), fen: Fen(words[2]) ?? 0, memo: [])
            return .record(WalletRecordType.transferred.record(transfer))
        case "flush": return .record(WalletRecordType.flushed.record([]))
        case "ack": return progress(.acknowledged)
        case "renumber": return progress(.renumbered)
        case "skip": return progress(.skipped)
        case "get":
            var fields = FieldWriter()
            for at in stride(from: 2, to: words.count, by: 2) {
                Parcel.credit(Self.wallet(words[at]), Fen(words[at + 1]) ?? 0).write(to: &fields)
            }
            var record = WalletRecordType.parcels.record(fields.bytes)
            if words.count == 2 { record.domain = DomainID(rawValue: 4) }
            record.origin = DomainRecord.Origin(shard: 0, number: number)
            return .record(record)
        default: return .orderNumbersSkipped(next: 0)
        }
    }

    @Test("the verdict does not depend on which log is read first", arguments: sound + unsound)
    func verdict(_ story: Story) {
        for order: [ShardID] in [[0, 1], [1, 0]] {
            var audit = TransitAudit(shards: 2)
            var evidence = [ShardEvidence](repeating: .init(.partial, untilMs: 0), count: 2)
            for shard in order {
                for line in story.logs[Int(shard)].split(separator: ",") {
                    let words = line.split(separator: " ")
                    if words[0] == "at" {
                        evidence[Int(shard)].untilMs = (Int64(words[1]) ?? 0) * 1_000
                    } else if words[0] == "end" {
                        evidence[Int(shard)].extent = .complete
                    } else {
                        let header = EntryHeader(
                            shard: shard, epoch: 1,
                            sequence: words[0] == "loss" ? (1 << 32) + 1 : 1,
                            timeMs: evidence[Int(shard)].untilMs)
                        let isRead = audit.enter(header, entry(words, on: shard))
                        #expect(isRead)
                    }
                }
            }
            let verdict = audit.verdict { evidence[Int($0)] }
            var words = verdict.discrepancies.map {
                "\($0.kind) \($0.wallet.description.dropFirst(5).prefix(1)) \($0.fen)"
            }
            if verdict.awaitedFen != 0 { words.append("awaited \(verdict.awaitedFen)") }
            if verdict.earlyFen != 0 { words.append("early \(verdict.earlyFen)") }
            #expect(words.joined(separator: ", ") == story.verdict, "shard \(order[0]) first")
        }
    }

    @Test(
        "a repair settles what is wrong with a wallet, and no more",
        arguments: [
            ([5], 0, -5, []), ([5, -5], 0, 0, []), ([5, 3], 0, -5, [3]), ([], 5, -5, []),
            ([5], 0, -7, [-2]), ([5], 9, -5, [9]), ([5, -3], 0, nil, [5, -3]),
        ] as [([Fen], Fen, Fen?, [Fen])])
    func repairs(wrong: [Fen], inTransit: Fen, corrected: Fen?, left: [Fen]) {
        var credits = UnmatchedCredits(correctedFen: corrected)
        for (sender, fen) in wrong.enumerated() {
            credits.add(.init(sender: ShardID(sender), outcome: .wrong, fen: fen))
        }
        credits.add(.init(sender: 0, outcome: .inTransit, fen: inTransit))
        let items = credits.remaining(receiver: 7) { _ in false }
        #expect(items.map(\.fen).filter { $0 != 0 } == left)
    }

    @Test("errors of one wallet that add up to zero are listed until their loss is repaired")
    func offsetting() {
        var credits = UnmatchedCredits()
        credits.add(.init(sender: 0, outcome: .wrong, fen: 5))
        credits.add(.init(sender: 1, outcome: .wrong, fen: -5))
        #expect(credits.remaining(receiver: 7) { $0 == 1 }.map(\.fen) == [5, -5])
        #expect(credits.remaining(receiver: 7) { _ in false }.allSatisfy { $0.fen == 0 })
    }

    // MARK: Real logs

    /// A core of four shards that has moved money in every way, with several credits at a time.
    private func trade() throws -> DomainCore {
        let core = DomainCore(shards: 4)
        _ = try core.settled("payment.take bank p 90000 wallet user:1")
        _ = try core.settled("gift.set rose price 10 share 3333")
        _ = try core.create(.equal, "rain", fen: 1_000, slices: 3, funder: "user:1")
        _ = try core.create(.stock, "sku", fen: 100)
        // More than two records of credits for each shard in one flush.
        for user in 2..<1_100 {
            _ = try core.send("wallet.transfer user:1 user:\(user) 7 t\(user)")
        }
        for user: UserID in 1...6 {
            _ = core.send(DomainCore.request(.grab, .rain, "rain", user: user))
            _ = try core.send("gift.pay user:1 hall rose g\(user) 2 host 2")
            _ = try core.send("payment.take bank q\(user) 50 wallet user:\(user)")
            let held = try core.ask("wallet.hold user:1 merchant:m 100 h\(user) ttl 60").parts
            guard case .text(let hold)? = held.last else { throw CancellationError() }
            _ = try core.send("wallet.capture \(hold) 90 fee platform:fees 1000")
        }
        core.settle()
        _ = try core.settled(DomainCore.request(.poolClose, .rain, "rain"))
        core.settle()
        return core
    }

    @Test("every cut of sound logs accounts for every wallet, in one pass or in several")
    func cuts() throws {
        let core = try trade()
        let logs = (0..<4).map { shard in core.journal.filter { Int($0.header.shard) == shard } }
        var count = ShardCount(highest: 0)
        for (header, entry) in core.journal { count.enter(header, entry) }
        #expect(count.isCertain && count.value == 4)

        var seen = (awaited: 0, early: 0)
        for round in 0..<60 {
            // Most of the kinds of records come after the transfers.
            let cut = zip(logs, [7, 11, 13, 17]).flatMap { log, stride in
                log.dropLast(round * stride % min(log.count, round < 50 ? 60 : .max))
            }
            var unarrived = Self.unarrived(in: cut)
            for part in round % 2 == 0 ? [TransitAudit.Part.all] : TransitAudit.Part.all.halves {
                var audit = TransitAudit(shards: 4, part: part)
                let isRead = cut.allSatisfy { audit.enter($0.header, $0.entry) }
                let verdict = audit.verdict { _ in ShardEvidence(.partial, untilMs: 0) }
                #expect(isRead && verdict.discrepancies.isEmpty, "round \(round)")
                for (wallet, fen) in verdict.unarrivedFen {
                    unarrived[wallet.description, default: 0] -= fen
                }
                if verdict.awaitedFen != 0 { seen.awaited += 1 }
                if verdict.earlyFen != 0 { seen.early += 1 }
                if round == 0 { #expect(verdict.unarrivedFen.isEmpty && audit.count == 0) }
            }
            #expect(unarrived.filter { $0.value != 0 }.isEmpty, "round \(round)")
        }
        #expect(seen.awaited > 0 && seen.early > 0)
    }

    @Test("an audit that continues from a saved summary comes to the same verdict")
    func summaries() throws {
        let journal = try trade().journal
        let logs = (0..<4).map { shard in journal.filter { Int($0.header.shard) == shard } }
        var heldBack = 0
        for round in 0..<12 {
            // The logs lack their ends, so that the verdicts have discrepancies.
            let stored = zip(logs, [1, 5, 0, 3]).map { $0.dropLast(round * $1) }
            let later = [13, 3, 7, 0].map { round * $0 }
            var summary = TransitSummary(shards: 4)
            for (header, entry) in zip(stored, later).flatMap({ $0.dropLast($1) }) {
                _ = summary.audit.enter(header, entry)
                summary.positions[header.shard] = header.sequence
            }
            if round == 0 { #expect(summary.cutLimits == summary.positions) }
            if summary.cutLimits != summary.positions { heldBack += 1 }
            #expect(TransitSummary(Array(summary.bytes.dropLast())) == nil)
            for part in round % 2 == 0 ? [TransitAudit.Part.all] : TransitAudit.Part.all.halves {
                var resumed = try #require(TransitSummary(summary.bytes, part: part))
                var full = TransitAudit(shards: 4, part: part)
                for (header, entry) in stored.joined() {
                    _ = full.enter(header, entry)
                    if header.sequence <= resumed.positions[header.shard] ?? 0 { continue }
                    _ = resumed.audit.enter(header, entry)
                }
                let verdicts = [full, resumed.audit].map {
                    $0.verdict { _ in ShardEvidence(.complete, untilMs: 0) }
                }
                #expect(verdicts[0].discrepancies == verdicts[1].discrepancies, "round \(round)")
                #expect(verdicts[0].unarrivedFen == verdicts[1].unarrivedFen, "round \(round)")
            }
        }
        #expect(heldBack > 0)
    }

    /// Each wallet's postings less its balance and holds, by the rows that a store would have.
    private static func unarrived(in cut: [(header: EntryHeader, entry: Entry)]) -> [String: Fen] {
        var sums: [String: Fen] = [:]
        for (header, entry) in cut {
            guard case .record(let record) = entry, record.domain == WalletRecordType.domain else {
                continue
            }
            for row in Projection.wallets.project(record, header)?.rows ?? [] {
                let (wallet, cells) = (
                    row.key[0].text ?? "", row.cells?.map { $0.number ?? 0 } ?? []
                )
                if row.table == "postings" { sums[wallet, default: 0] += cells[1] }
                if row.table == "wallets" { sums[wallet, default: 0] -= cells[0] + cells[1] }
            }
        }
        return sums
    }

    @Test("the age of the oldest credit grows while others arrive, and ends with its delivery")
    func age() throws {
        let core = DomainCore(shards: 2)
        let (payer, near, far) = (
            Self.wallet("p", on: 0), Self.wallet("n", on: 0), Self.wallet("f")
        )
        var ageMs: Int64 {
            core.node.oldestCreditMs(monotonicMs: Int64(core.now.monotonicNs / 1_000_000))
        }
        _ = try core.settled("wallet.transfer external:bank \(payer) 1000 in")
        #expect(ageMs == 0)
        for second in 0..<200 {
            for payee in [near, far] {
                _ = try core.ask("wallet.transfer \(payer) \(payee) 1 \(payee)-\(second)")
            }
            core.pass(ms: 1_000, strideMs: 500)
            let frames = core.messages.filter {
                if case .outbox(let batch) = $0 { batch.to == 0 } else { true }
            }
            core.messages = []
            core.step { $0.frames = frames }
        }
        #expect(try core.money(near.description)[0] >= 199)
        #expect((198_000...200_000).contains(ageMs))
        core.pass(ms: 1_000)
        core.settle()
        #expect(try core.money(far.description) == [200, 0])
        #expect(ageMs == 0)
    }
}
