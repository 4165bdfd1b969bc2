import EdgeTypes
import RoomTypes
import Rooms
import Testing

@Suite("Pools that are attached to rooms")
struct AttachedPoolTests {
    @Test("sold-out red packets make way when an event loop watches its most pools")
    func limit() throws {
        let cluster = TestCluster(nodes: 1)
        func attach(room number: Int) throws -> Int {
            let room = try #require(RoomID("r\(number)".utf8))
            let calls = (0..<16).map {
                RoomCall.attach(room, PoolName(.rain, "rp-\(number)-\($0)"))
            }
            return cluster.call(calls).count { $0 == .ok }
        }
        for room in 0..<256 { try #require(try attach(room: room) == 16) }
        #expect(try attach(room: 256) == 0)
        cluster.poolState = .soldout
        cluster.pass(ms: 2_500)
        #expect(try attach(room: 256) == 16)
    }
}
