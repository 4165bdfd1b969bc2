import EdgeMachine
import EdgeMemory
import EdgeTypes
import RoomTypes
import Testing
import ViewerProtocol

@testable import Rooms

/// Viewers `v0`, `v1` and so on in room `a`. They are on all nodes but node 0, which leads.
struct Crowd {
    let cluster: TestCluster
    let size: Int
    private let hubs: Int

    static let subscribe = #""subscribe":{"channel":"room:a"}"#

    init(
        _ size: Int, hubs: Int = 1, subscribes: Bool = true, moderates: Bool = false,
        _ settings: RoomSettings = .init()
    ) {
        (self.size, self.hubs) = (size, hubs)
        cluster = TestCluster(nodes: UInt16(hubs + 1), settings)
        for viewer in 0..<size {
            var identity = ViewerIdentity(user: Self.user(viewer))
            // The last viewer's token is that of a host.
            if viewer == size - 1 { identity.hosted = [TestCluster.room] }
            if moderates { identity.moderated = [TestCluster.room] }
            cluster.connect(identity, 1 + viewer % hubs, slot: viewer / hubs)
            if subscribes { send(Self.subscribe, from: viewer) }
        }
        _ = replies()
        cluster.crossings = []
    }

    static func user(_ viewer: Int) -> RoomUser { RoomUser(Array("v\(viewer)".utf8))! }

    static func rpc(_ method: ViewerMethod) -> String {
        let fields = method.spec.fields.filter(\.isRequired).map { "\"\($0.name)\":\($0.example)" }
        return
            #""rpc":{"method":"\#(method.spec.name)","data":{\#(fields.joined(separator: ","))}}"#
    }

    func send(_ command: String, from viewer: Int) {
        cluster.send(#"{"id":\#(10 + viewer),\#(command)}"#, 1 + viewer % hubs, slot: viewer / hubs)
    }

    /// Every viewer sends the command, evenly spread over one second.
    func sendWithinASecond(_ command: String) {
        for step in 0..<200 {
            for viewer in (step * size / 200)..<((step + 1) * size / 200) {
                send(command, from: viewer)
            }
            cluster.pass(ms: 5)
        }
    }

    /// Each viewer's last reply; empty if there was none.
    func replies(afterMs: Int64 = 300) -> [String] {
        cluster.pass(ms: afterMs)
        var replies = [String](repeating: "", count: size)
        for line in (1...hubs).flatMap(cluster.take) where line.hasPrefix(#"{"id":"#) {
            if let id = Int(line.dropFirst(6).prefix { $0 != "," }), id >= 10 {
                replies[id - 10] = line
            }
        }
        return replies
    }

    func askAll(_ command: String) -> [String] {
        for viewer in 0..<size { send(command, from: viewer) }
        return replies()
    }

    func edit(_ edit: RoomEdit) {
        #expect(cluster.call(.edit(TestCluster.room, edit, by: nil)) == .ok)
    }

    /// What the viewers' nodes have sent, without their replies and the renewals of their users.
    var asked: [RoomMessage] {
        cluster.crossings.filter { $0.node == 0 }.map(\.message).filter {
            switch $0 {
            case .userDigest, .result: false
            default: true
            }
        }
    }
}

extension String {
    var isResult: Bool { !isEmpty && !drop { $0 != "," }.hasPrefix(#","error""#) }
}
