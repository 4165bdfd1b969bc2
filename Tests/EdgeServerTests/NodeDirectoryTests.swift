import EdgeCluster
import EdgeMemory
import EdgeTypes
import Testing

@testable import EdgeServer

@Suite("The directory of nodes, and heartbeat links on demand")
struct NodeDirectoryTests {
    private let second: UInt64 = 1_000_000_000
    private let nodes = (0..<60).map {
        ClusterNode(
            name: "n\($0)", region: ["a", "b", "c"][$0 % 3], zone: "z", host: "h", http: 1, resp: 2,
            bus: 3, admin: 4)
    }

    @Test("a list is short, begins with the caller's region, and begins with each node in turn")
    func order() {
        var directory = NodeDirectory()
        for node in nodes.indices {
            directory.receive(
                NodeCard(isServing: true, publicURL: "u\(node)"), from: node, nowNs: 0)
        }
        directory.renew(nodes: nodes, own: 1, nowNs: 0)
        let regions = directory.list(nearest: RegionKey.of("c"), turn: 7).map(\.region)
        #expect(regions.joined() == String(repeating: "c", count: 16) + "bbbaaa")
        #expect(Set((0..<20).map { directory.list(nearest: 0, turn: $0)[0].url }).count == 20)
    }

    @Test(
        "nodes that are silent, draining or private are left out, and a shared address comes once")
    func omissions() {
        var directory = NodeDirectory()
        directory.receive(NodeCard(isServing: true, publicURL: "silent"), from: 0, nowNs: 0)
        directory.receive(NodeCard(isServing: false, publicURL: "drains"), from: 1, nowNs: second)
        directory.receive(NodeCard(isServing: true, publicURL: nil), from: 2, nowNs: second)
        for node in [3, 6, -1, 999] {
            directory.receive(NodeCard(isServing: true, publicURL: "u"), from: node, nowNs: second)
        }
        directory.renew(nodes: nodes, own: 0, nowNs: 2 * second)
        #expect(directory.list(nearest: 0, turn: 0).map(\.url) == ["u"])
    }

    @Test(
        "a heartbeat link opens for a partner, a silent link or missing reports", arguments: 0..<3)
    func demand(cause: Int) {
        var demand = HeartbeatDemand()
        var open: [UInt64] = []
        for time: UInt64 in 1...20 {
            let (nowNs, fault) = (time * second, time == 5 ? cause : -1)
            if fault == 0 { demand.need(1, nowNs: nowNs) }
            if fault != 1 { demand.confirm(1, nowNs: nowNs) }
            let heardNs = fault == 2 ? nowNs - HeartbeatDemand.doubtNs : nowNs
            if demand.wantsLink(to: 1, heardNs: heardNs, nowNs: nowNs) { open.append(time) }
        }
        #expect(open == Array(5..<15))
    }
}
