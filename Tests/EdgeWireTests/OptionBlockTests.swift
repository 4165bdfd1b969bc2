import EdgeMemory
import EdgeTypes
import EdgeWire
import Testing

@Suite("A pool's option block")
struct OptionBlockTests {
    private static let plain = PoolDefinition(
        name: "r", kind: .spread, units: 9, amountFen: 90, minFen: 1, maxFen: 0, holdMs: 0,
        slices: 1, regions: [], seed: .zero, seedWasGiven: false, commitment: .zero,
        durability: .journal, initial: PoolTerms())

    /// The entry's bytes after its header, without the zeros at its end.
    private func body(_ pool: PoolDefinition) throws -> [UInt8] {
        let entry = Entry.poolCreated(pool, actor: Text64())
        var sink = ByteSink()
        let header = EntryHeader(shard: 0, epoch: 0, sequence: 1, timeMs: 0)
        JournalCodec.encode(entry, header: header, into: &sink)
        let decoded = try JournalFrame.parse(sink.bytes).entry()
        #expect(decoded == entry)
        var bytes = Array(sink.bytes.dropFirst(JournalFrame.headerBytes))
        while bytes.last == 0 { bytes.removeLast() }
        return bytes
    }

    @Test("the block takes the place of the maker's bits and the region rule's flag")
    func forms() throws {
        var pool = Self.plain
        (pool.recordedMaker, pool.regionRule) = (.shop, .required)
        // The name and the kind come first, then the durability's byte and the flags.
        let flagged = try body(pool)
        #expect(Array(flagged.prefix(5)) == [1, 0x72, 0, 0x41, 0x80])
        #expect(flagged.last == 2)
        pool.hasOptionBlock = true
        let tagged = try body(pool)
        #expect(Array(tagged.prefix(5)) == [1, 0x72, 0, 0xf1, 0])
        #expect(Array(tagged.suffix(8)) == [6, 0, 1, 1, 2, 2, 1, 4])
    }

    private static let badBlocks: [[UInt8]] = [
        [200, 1, 1], [2, 1, 4, 200, 0], [0, 0],  // unknown tags
        [2, 1, 4, 1, 1, 2], [2, 1, 4, 2, 1, 4],  // out of order, and repeated
        [2], [2, 1], [2, 2, 4], [2, 2, 4, 0],  // wrong lengths
        [2, 1, 9], [1, 1, 9], [1, 1, 0], [6, 0], [6, 1, 0xff],  // values that are never written
    ]

    @Test("an unknown tag or a malformed block is rejected", arguments: badBlocks)
    func rejected(block: [UInt8]) {
        var pool = Self.plain
        let isRead = OptionBlock.read(block, into: &pool)
        #expect(!isRead)
    }

    @Test("an option cannot be both in the flags and in the block")
    func twice() {
        var pool = Self.plain
        pool.regionRule = .required
        let isRead = OptionBlock.read([1, 1, 2], into: &pool)
        #expect(!isRead)
    }
}
