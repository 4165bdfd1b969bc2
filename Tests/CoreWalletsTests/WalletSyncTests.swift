import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Testing
import Wallets

@testable import CoreTestSupport

/// A core with replicas that serves all shards, and whose disk syncs only when the test says so.
private final class Primary {
    var log = ShardLog(
        placement: Placement(shards: 4, cores: 1), core: 0, node: 0, nodes: 2, isReplicated: true)
    private let wallets = Domain.wallets(WalletSettings(), hasStore: false)
    private var host: DomainHost
    private var batches: [OutboxBatch] = []

    init() {
        host = DomainHost([wallets], shards: 4)
        log.now = Instant(wallMs: DomainCore.startMs, monotonicNs: 1_000_000_000)
        for local in 0..<4 {
            log.owners[local] = 0
            log.shards[local].leaseUntilNs = .max
            log.shards[local].stream = CommitStream.firstPartner
        }
    }

    func sync() { log.laneSynced = log.laneEnd }

    /// Delivers the last step's records, and runs a command. Says of each reply whether it waits
    /// for the disk.
    @discardableResult
    func step(_ line: String? = nil) throws -> [Bool] {
        var effects = EffectBuffer(capacity: 4)
        for batch in batches { host.receive(batch, &log, into: &effects) }
        if let words = line?.split(separator: " ") {
            let command = try #require(wallets.commands.first { $0.spec.name == words[0] })
            let (request, payload) = try command.request(
                CommandArguments(command.spec, words: words.dropFirst().map { Array($0.utf8) }),
                Ticket(core: 0, generation: 0, connection: 0, position: 0))
            host.execute(request, payload, &log, into: &effects)
        }
        host.tick(&log, into: &effects)
        for local in log.touched { log.untouch(local, effects) }
        log.touched = []
        log.laneEnd += UInt64(effects.journal.count)
        batches = effects.frames.compactMap {
            if case .outbox(let batch) = $0.frame { batch } else { nil }
        }
        var waits: [Bool] = []
        for index in 0..<effects.replies.count {
            let reply = effects.replies[index]
            #expect(reply.waitsForJournal)
            #expect(CommitStream.number(reply.stream) == Int(CommitStream.firstPartner))
            waits.append(CommitStream.needsDisk(reply.stream))
        }
        return waits
    }
}

@Suite("Which replies about money wait for a sync")
struct WalletSyncTests {
    private let core = Primary()

    @Test("a read waits for the entries of its own shard, and not for those of others")
    func reads() throws {
        #expect(try core.step("wallet.transfer external:bank user:1 5 a") == [true])
        #expect(try core.step("wallet.info external:bank") == [true])
        #expect(try core.step("wallet.transfer external:bank user:1 5 a") == [true])
        for _ in 0..<3 { try core.step() }
        core.sync()
        // The core has journaled something for a shard that it follows.
        core.log.laneEnd += 100
        #expect(try core.step("wallet.info external:bank") == [false])
        #expect(try core.step("wallet.transfer external:bank user:1 5 b") == [true])
    }

    @Test(
        "a reply after a delivery waits for its cause, and not for the acknowledgement",
        arguments: [true, false])
    func deliveries(isSynced: Bool) throws {
        #expect(try core.step("gift.set rose price 1").isEmpty)
        if isSynced { core.sync() }
        #expect(try (0..<4).flatMap { _ in try core.step() } == [!isSynced])
    }
}
