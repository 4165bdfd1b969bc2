import EdgeLedger
import EdgeTypes
import Testing

private func header(
    _ sequence: UInt64, shard: ShardID = 3, epoch: UInt32 = 1, timeMs: UnixMs = 1_000
) -> EntryHeader {
    EntryHeader(shard: shard, epoch: epoch, sequence: sequence, timeMs: timeMs)
}

private let claim = Claim(
    pool: PoolKey(rawValue: 1), slice: 0, user: 7, packet: 0, amountFen: 5, requestHash: 0)

@Suite("Watermarks")
struct WatermarkTests {
    @Test("A range is taken only where the store is exactly at its start")
    func startsWhereTheStoreIs() throws {
        let from = Watermark(epoch: 1, sequence: 5, timeMs: 10)
        let range = ShardRange(
            shard: 2, from: from, to: Watermark(epoch: 1, sequence: 9, timeMs: 20))
        try WatermarkRule.check(range, store: from)
        let others = [
            Watermark(epoch: 1, sequence: 4, timeMs: 10),
            Watermark(epoch: 1, sequence: 6, timeMs: 10),
            Watermark(epoch: 2, sequence: 5, timeMs: 10), .origin,
        ]
        for store in others {
            #expect(
                throws: WatermarkRefusal.startsElsewhere(shard: 2, batchFrom: from, store: store)
            ) { try WatermarkRule.check(range, store: store) }
        }
    }

    @Test("Entries follow each other without gap, and neither epoch nor time goes back")
    func follows() throws {
        let mark = Watermark(epoch: 4, sequence: 10, timeMs: 500)
        try WatermarkRule.check(header(11, epoch: 4, timeMs: 500), follows: mark)
        try WatermarkRule.check(header(11, epoch: 6, timeMs: 900), follows: mark)
        #expect(throws: WatermarkRefusal.gap(shard: 3, expected: 11, found: 12)) {
            try WatermarkRule.check(header(12, epoch: 4), follows: mark)
        }
        #expect(throws: WatermarkRefusal.gap(shard: 3, expected: 11, found: 10)) {
            try WatermarkRule.check(header(10, epoch: 4), follows: mark)
        }
        #expect(
            throws: WatermarkRefusal.epochWentBack(shard: 3, sequence: 11, known: 4, found: 3)
        ) { try WatermarkRule.check(header(11, epoch: 3), follows: mark) }
        #expect(
            throws: WatermarkRefusal.timeWentBack(shard: 3, sequence: 11, known: 500, found: 499)
        ) { try WatermarkRule.check(header(11, epoch: 4, timeMs: 499), follows: mark) }
    }

    @Test("A batch skips what the store has, takes what follows, and is full when it is full")
    func admits() throws {
        var marks = WatermarkTable()
        marks[3] = Watermark(epoch: 1, sequence: 2, timeMs: 1_000)
        var batch = EntryBatch(capacity: 2)
        batch.restart(at: marks)
        #expect(try batch.append(header(1), claim: claim) == .skipped)
        #expect(try batch.append(header(2), claim: claim) == .skipped)
        #expect(try batch.append(header(3), claim: claim) == .taken)
        #expect(
            try batch.append(header(1, shard: 9), .orderExpired(OrderID(rawValue: 1))) == .taken)
        #expect(try batch.append(header(4), claim: claim) == .full)
        #expect(batch.count == 2 && batch.skipped == 2)
        #expect(batch.ranges.map(\.shard) == [3, 9])
        #expect(batch.ranges[0].from.sequence == 2 && batch.ranges[0].to.sequence == 3)
        #expect(batch.others[0].claimsBefore == 1)
        batch.next()
        #expect(try batch.append(header(4), claim: claim) == .taken)
        #expect(batch.ranges.count == 1 && batch.ranges[0].from.sequence == 3)
    }

    @Test("A batch lists its rare entries and its domains' earliest times, and so do its parts")
    func rareEntries() throws {
        let record = DomainRecord(domain: DomainID(rawValue: 5), type: 1, bytes: [1])
        let entries: [Entry] = [
            .record(record), .poolClosed(PoolKey(rawValue: 1)), .record(TimeSetBack.record),
            .record(record), .orderExpired(OrderID(rawValue: 1)),
        ]
        var whole = EntryBatch()
        for (index, entry) in entries.enumerated() {
            _ = try whole.append(header(UInt64(index + 1), timeMs: index < 2 ? 900 : 500), entry)
        }
        for batch in [whole] + whole.parts(2, isShared: { _ in false }) {
            #expect(batch.others.map(\.entry) == entries)
            #expect(batch.rare.map(\.header.sequence) == [2, 3] && batch.poolPlaces == [1, 4])
            #expect(batch.earliestMs(of: record.domain) == 500)
            #expect(batch.earliestMs(of: DomainID(rawValue: 4)) == nil)
        }
        whole.next()
        #expect(whole.rare.isEmpty && whole.earliestMs(of: record.domain) == nil)
    }

    @Test("A shard's time falls only with the record that sets it back")
    func setBack() throws {
        var batch = EntryBatch()
        #expect(try batch.append(header(1, timeMs: 9_000), claim: claim) == .taken)
        #expect(throws: WatermarkRefusal.self) { try batch.append(header(2), claim: claim) }
        #expect(try batch.append(header(2), .record(TimeSetBack.record)) == .taken)
        #expect(try batch.append(header(3), claim: claim) == .taken)
        #expect(batch.marks[3] == Watermark(epoch: 1, sequence: 3, timeMs: 1_000))
    }

    @Test("A batch refuses a gap and an entry that is not the one the store applied")
    func refuses() throws {
        var marks = WatermarkTable()
        marks[3] = Watermark(epoch: 1, sequence: 2, timeMs: 1_000)
        var batch = EntryBatch()
        batch.restart(at: marks)
        #expect(throws: WatermarkRefusal.gap(shard: 3, expected: 3, found: 4)) {
            _ = try batch.append(header(4), claim: claim)
        }
        #expect(
            throws: WatermarkRefusal.otherHistory(
                shard: 3, store: marks[3], found: Watermark(epoch: 2, sequence: 2, timeMs: 1_000))
        ) { _ = try batch.append(header(2, epoch: 2), claim: claim) }
        #expect(batch.isEmpty)
    }

    @Test("Only the entry that says that others are lost leaves out sequences")
    func goesOnAfterLoss() throws {
        var marks = WatermarkTable()
        marks[3] = Watermark(epoch: 4, sequence: 9, timeMs: 1_000)
        let next = try #require(EntryHeader.afterLoss(epoch: 7))
        let lost = Entry.orderNumbersSkipped(next: 65_537)
        var batch = EntryBatch()
        batch.restart(at: marks)
        #expect(throws: WatermarkRefusal.gap(shard: 3, expected: 10, found: next)) {
            _ = try batch.append(header(next, epoch: 7), claim: claim)
        }
        for (sequence, epoch) in [(next + 1, 7), (next, 8)] as [(UInt64, UInt32)] {
            #expect(throws: WatermarkRefusal.gap(shard: 3, expected: 10, found: sequence)) {
                _ = try batch.append(header(sequence, epoch: epoch), lost)
            }
        }
        #expect(try batch.append(header(next, epoch: 7), lost) == .taken)
        #expect(try batch.append(header(next + 1, epoch: 7), claim: claim) == .taken)
        #expect(batch.ranges.map(\.from) == [marks[3]])
        #expect(EntryHeader.afterLoss(epoch: .max) == nil)
    }

    @Test("Only a reader that asks for it starts a shard after sequence 1")
    func adopts() throws {
        var strict = EntryBatch()
        #expect(throws: WatermarkRefusal.self) {
            _ = try strict.append(header(40), claim: claim)
        }
        var lenient = EntryBatch(adoptsStarts: true)
        #expect(try lenient.append(header(40), claim: claim) == .taken)
        #expect(throws: WatermarkRefusal.gap(shard: 3, expected: 41, found: 42)) {
            _ = try lenient.append(header(42), claim: claim)
        }
    }

    @Test(
        "An entry's id holds its shard and sequence", arguments: [0, 1, 255, 16_383] as [ShardID])
    func ids(shard: ShardID) {
        for sequence in [1, 77, (1 << 48) - 1] as [UInt64] {
            let id = EntryID.of(shard: shard, sequence: sequence)
            #expect(id > 0)
            #expect(EntryID.shard(of: id) == shard && EntryID.sequence(of: id) == sequence)
        }
    }

    @Test("Parts of a batch have all of it once, each shard in one of them, in order")
    func parts() throws {
        var marks = WatermarkTable()
        for shard in 1..<9 as Range<ShardID> {
            marks[shard] = Watermark(epoch: 1, sequence: 5, timeMs: 1_000)
        }
        var batch = EntryBatch(capacity: 10_000)
        batch.restart(at: marks)
        // Shard 0 is new; 8 has an entry that is shared; shard 7 has by far the most.
        for sequence in 1...100 as ClosedRange<UInt64> {
            for shard in 0..<9 as Range<ShardID> where shard == 7 || sequence <= 10 {
                let header = header(sequence + (shard == 0 ? 0 : 5), shard: shard)
                if sequence % 5 == 0 {
                    let order = OrderID(rawValue: shard == 8 ? 8 : 1)
                    _ = try batch.append(header, .orderExpired(order))
                } else {
                    _ = try batch.append(header, claim: claim)
                }
            }
        }
        let parts = batch.parts(3) { entry in
            if case .orderExpired(let order) = entry { order.rawValue == 8 } else { false }
        }
        #expect(parts.map(\.count) == [50, 100, 30] || parts.map(\.count) == [40, 100, 40])
        #expect(Set(parts[0].ranges.map(\.shard)).isSuperset(of: [0, 8]))
        #expect(
            parts.flatMap(\.ranges).sorted { $0.shard < $1.shard }
                == batch.ranges.sorted { $0.shard < $1.shard })
        #expect(Set(parts.flatMap(\.claims)) == Set(batch.claims))
        for part in parts {
            let shards = Set(part.ranges.map(\.shard))
            // What came before an entry on its shard still does.
            for other in part.others {
                #expect(shards.contains(other.header.shard))
                let before = part.claims[..<other.claimsBefore].filter {
                    EntryID.shard(of: $0.grantID) == other.header.shard
                }
                #expect(
                    before.allSatisfy { EntryID.sequence(of: $0.grantID) < other.header.sequence })
                let after = part.claims[other.claimsBefore...].filter {
                    EntryID.shard(of: $0.grantID) == other.header.shard
                }
                #expect(
                    after.allSatisfy { EntryID.sequence(of: $0.grantID) > other.header.sequence })
            }
        }
        #expect(batch.parts(1) { _ in true }.map(\.count) == [batch.count])
    }
}
