import EdgeMachine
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

    @Test(
        "a quiet shard sends at once, and then with the others on the beat",
        arguments: [true, false])
    func beat(isBusy: Bool) throws {
        core.isBusy = isBusy
        try transfer("a")
        #expect(sent == 2)
        for request in ["b", "c", "d"] {
            core.pass(ms: 40)
            try transfer(request)
        }
        #expect(sent == (isBusy ? 2 : 8))
        core.pass(ms: 5)
        #expect(sent == (isBusy ? 4 : 8))
        core.settle()
        #expect(try core.money("user:1") == [8, 0])
    }
}
