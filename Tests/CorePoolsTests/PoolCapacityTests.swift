import EdgeCore
import EdgeMemory
import EdgeTypes
import Pools
import Testing

@testable import CoreTestSupport

@Suite("Red packets and the limits of pools")
struct PoolCapacityTests {
    /// A core with places for two red packets, and one for each user.
    private func core(unpacked: Int) throws -> DomainCore {
        let core = DomainCore(shards: 2) {
            $0.livePools = 4
            $0.archiveAfterMs = 600_000
            $0.smallRains = SmallRainSettings(openRedPackets: 1)
            $0.smallRains.unpacked = unpacked
        }
        for user in 1...3 {
            _ = try core.settled("wallet.transfer external:bank user:\(user) 1000 t\(user)")
        }
        return core
    }

    private func sends(_ core: DomainCore, _ name: Text64, from user: Int) throws -> Bool {
        try core.create(.equal, name, fen: 10, funder: "user:\(user)") == .text("ok")
    }

    private func empty(_ core: DomainCore, _ name: Text64) {
        for user: UserID in 11...20 {
            _ = core.send(DomainCore.request(.grab, .rain, name, user: user))
        }
    }

    @Test(
        "only red packets with packets left count, also after a restart", arguments: [0, 9],
        [false, true])
    func counting(unpacked: Int, fromSnapshots: Bool) throws {
        let core = try core(unpacked: unpacked)
        #expect(try sends(core, "a", from: 1))
        #expect(try !sends(core, "b", from: 1))
        #expect(try sends(core, "a", from: 1))
        empty(core, "a")
        #expect(try sends(core, "b", from: 1))
        try core.restart(fromSnapshots: fromSnapshots)
        #expect(try !sends(core, "c", from: 1))
        #expect(try sends(core, "c", from: 2))
        #expect(try !sends(core, "d", from: 3))
        _ = try core.settled(DomainCore.request(.poolClose, .rain, "b"))
        #expect(try sends(core, "d", from: 1))
        let usage = core.node.pools.usage
        #expect([usage.live, usage.held] == [2, 4])
    }

    @Test("sold-out red packets close early once there are too many")
    func pressure() throws {
        let core = try core(unpacked: 0)
        #expect(try sends(core, "open", from: 2))
        for number in 0..<11 {
            #expect(try sends(core, Text64("r\(number)"), from: 1))
            empty(core, Text64("r\(number)"))
        }
        core.pass(ms: 2_000)
        let closed: [PoolKey] = core.journal.compactMap {
            if case .poolClosed(let key) = $0.entry { key } else { nil }
        }
        #expect(closed.count == 3)
        #expect(!closed.contains(.of(.rain, "open")))
    }
}
