import EdgeMachine
import EdgeMemory
import EdgeTypes
import Testing

@testable import CoreTestSupport
@testable import Wallets

@Suite("Credits on a busy core")
struct WalletBeatTests {
    private let core = DomainCore(shards: 4)
    private var sent: Int { core.records.count { $0.type == WalletRecordType.flushed.rawValue } }

    /// Sends a fen from a bank on each of two shards.
    private func transfer(_ request: String) throws {
        for shard: ShardID in [0, 1] {
            let bank = try #require(
                (0..<100).map { "external:\(LoadTestID.prefix)\($0)" }.first {
                    WalletName($0)?.shard(of: 4) == shard
                })
            _ = try core.ask("wallet.transfer \(bank) user:1 1 \(request)")
        }
    }

    @Test("a transfer takes at most 2.35 entries, with 500 a second on 16 shards")
    func entries() throws {
        let core = DomainCore(shards: 16)
        core.isBusy = true
        for number in 0..<1_000 {
            let payer = "external:\(LoadTestID.prefix)\(number % 97)"
            _ = try core.ask("wallet.transfer \(payer) user:\(1 + number % 50) 1 t\(number)")
            let frames = exchange(&core.messages, with: [])
            core.step { $0.frames = frames }
            core.pass(ms: 2)
        }
        core.pass(ms: 250)
        core.settle()
        core.pass(ms: 1_000)
        #expect(try (1...50).map { try core.money("user:\($0)")[0] }.allSatisfy { $0 == 20 })
        #expect(core.progress.count > 200, "most pairs of shards have logged an acknowledgement")
        #expect(core.journal.count <= 2_350)
    }

    @Test(
        "a quiet shard sends at once, but on a busy core with the others on the beat",
        arguments: [true, false])
    func beat(isBusy: Bool) throws {
        core.isBusy = isBusy
        // The clock starts on a beat, and a core's first tick after it still counts.
        _ = try core.ask("wallet.transfer user:2 user:1 1 insufficient")
        try transfer("a")
        #expect(sent == (isBusy ? 0 : 2))
        for request in ["b", "c", "d"] {
            core.pass(ms: 40)
            try transfer(request)
        }
        #expect(sent == (isBusy ? 0 : 8))
        core.pass(ms: 5)
        #expect(sent == (isBusy ? 2 : 8))
        core.settle()
        #expect(try core.money("user:1") == [8, 0])
    }
}
