import CLILoad
import CLIShared
import ChildNodes
import EdgeAdmin
import Foundation
import Rooms

/// The live room's part of the demo: viewers enter and chat, grab from the announced rain, and
/// carry on after the crash.
struct DemoRoom: Sendable {
    static let id = "demo-room"

    private let cluster: DemoCluster
    private let audience: DemoAudience
    /// The demo never kills the first node.
    private var admin: AdminClient { cluster.nodes[0].client }

    /// Connects the viewers. Three in four grab when the rain is announced, the others at the crash.
    init(viewers: Int, _ cluster: DemoCluster) throws {
        self.cluster = cluster
        audience = try DemoAudience(count: viewers, on: cluster) {
            $0 % 4 == 3 ? nil : .random(in: 0...200)
        }
    }

    /// Waits for the viewers, lets them chat, announces the rain and waits for the first grabs.
    func open(rain: String) async throws -> DemoRoomResult {
        guard try await audience.wait(until: { $1.node != nil }) else {
            let error = await audience.states().compactMap(\.lastError).first ?? "none"
            Console.note("downpour demo: viewers could not enter the room; last error: \(error)")
            throw Exit.unreachable
        }
        var result = DemoRoomResult(room: Self.id)
        result.membersBefore = try await members()
        result.chatReachedAll = try await chat()
        try await admin.retrying(
            AdminAPI.room(.attach).at(Self.id), ["kind": "rain", "id": rain])
        try await audience.wait { number, state in
            audience.viewers.members[number].reactionMs == nil
                ? state.rain != nil : state.grab != nil
        }
        result.before = await audience.states()
        return result
    }

    /// Starts the remaining grabs, so that some of them are in flight when the node is killed.
    func startLateGrabs() {
        for number in audience.numbers {
            audience.viewers.tell(number, .grab(afterMs: .random(in: 0...100)))
        }
    }

    /// Waits until every viewer is back and has an outcome; then counts and chats again.
    func recover(_ earlier: DemoRoomResult) async throws -> DemoRoomResult {
        var result = earlier
        let running = cluster.nodes.map(\.isRunning)
        try await audience.wait { _, state in
            state.node.map { running[$0] } == true && state.grab != nil
        }
        for number in audience.numbers { audience.viewers.tell(number, .repeatGrab) }
        try await audience.wait { $1.grab?.isGranted != true || $1.repeatedGrab != nil }
        result.membersAfter = try await members()
        let reachedAll = try await chat()
        result.chatReachedAll = result.chatReachedAll && reachedAll
        return result
    }

    /// Waits until the viewers have seen the rain close, and disconnects them.
    ///
    /// - Parameter isSoldOut: true if the rain has closed by itself, which viewers see as sold out.
    func close(_ earlier: DemoRoomResult, isSoldOut: Bool) async throws -> DemoRoomResult {
        var result = earlier
        let last = isSoldOut ? "soldout" : "closed"
        result.lastRainState = last
        try await audience.wait(upTo: .seconds(30)) { $1.node != nil && $1.rainState == last }
        result.after = await audience.states()
        result.nodes = cluster.nodes.map { ($0.name, $0.isRunning) }
        audience.viewers.leave()
        return result
    }

    /// Returns the member count that each running node reports, once all are exact or after 30 s.
    private func members() async throws -> [Int] {
        let deadline = ContinuousClock.now + .seconds(30)
        while true {
            var counts: [Int] = []
            for node in cluster.nodes where node.isRunning {
                let info = try await node.client.retrying(AdminAPI.room(.info).at(Self.id))
                counts.append(Int(info.integer("members") ?? -1))
            }
            let isExact = counts.allSatisfy { $0 == audience.numbers.count }
            if isExact || ContinuousClock.now > deadline { return counts }
            try await Task.sleep(for: .milliseconds(50))
        }
    }

    /// Lets up to 20 viewers speak, and returns whether every viewer received chat.
    ///
    /// Chat is not replayed to a viewer that is resubscribing, so the round may be repeated.
    private func chat() async throws -> Bool {
        let before = await audience.states().map(\.chatReceived)
        for _ in 0..<15 {
            for (remark, number) in audience.numbers.shuffled().prefix(20).enumerated() {
                audience.viewers.tell(number, .say(DemoAudience.remark(remark)))
            }
            let reachedAll = try await audience.wait(upTo: .seconds(2)) {
                $1.chatReceived > before[$0]
            }
            if reachedAll { return true }
        }
        return false
    }
}

extension Answer {
    /// True if the same request may succeed later.
    var isTemporary: Bool { [429, 503, 504].contains(status) }

    /// How long to wait before that. Every 503 of the admin API has `Retry-After: 1`.
    var retryAfter: Duration {
        .milliseconds(
            max(RetryHint.waitMs(in: string("detail") ?? ""), status == 503 ? 1_000 : 100))
    }
}

extension AdminClient {
    /// Like `require`, but repeats the request for up to 30 s while the node asks for a retry.
    @discardableResult
    func retrying(
        _ endpoint: CommandEndpoint, _ body: CommandBody? = nil
    ) async throws -> Answer<RawReply> {
        let deadline = ContinuousClock.now + .seconds(30)
        while true {
            let reply = try await send(endpoint, body)
            guard reply.isTemporary, ContinuousClock.now < deadline else {
                return try checked(reply)
            }
            try await Task.sleep(for: reply.retryAfter)
        }
    }
}
