import CLILoad
import CLIShared

/// What the viewers of the demo's room saw, with its checks and its part of the report.
struct DemoRoomResult {
    let room: String
    var nodes: [(name: String, isRunning: Bool)] = []
    /// Each viewer's state before the crowd came, and at the end.
    var before: [ScriptedAudience.State] = []
    var after: [ScriptedAudience.State] = []
    /// The member count according to each running node, at the same two moments.
    var membersBefore: [Int] = []
    var membersAfter: [Int] = []
    var chatReachedAll = false
    /// What viewers are told of the closed rain.
    var lastRainState = "closed"

    var viewers: Int { after.count }
    var fen: Int64 { winners.reduce(0) { $0 + ($1.grab?.amount ?? 0) } }

    var outcomes: [String: Int] {
        Dictionary(after.map { ($0.grab?.outcome ?? "unanswered", 1) }, uniquingKeysWith: +)
    }

    private var winners: [ScriptedAudience.State] { after.filter { $0.grab?.isGranted == true } }
    private var chatSent: Int { after.reduce(0) { $0 + $1.chatSent } }
    private var chatReceived: Int { after.reduce(0) { $0 + $1.chatReceived } }
    private var hasCrash: Bool { nodes.contains { !$0.isRunning } }

    /// The viewers of the killed node that are subscribed on a running node at the end.
    private var moved: Int { zip(before, after).count { !isServed($0.0) && isServed($0.1) } }

    private func isServed(_ viewer: ScriptedAudience.State) -> Bool {
        viewer.node.map { nodes[$0].isRunning } ?? false
    }

    var checks: [(name: String, holds: Bool)] {
        [
            ("chat reached every viewer, before and after the rain", chatReachedAll),
            (
                "every viewer saw the rain announced and closed",
                before.allSatisfy { $0.rain != nil }
                    && after.allSatisfy { $0.rainState == lastRainState }
            ),
            (
                "every viewer grabbed over its socket, and winners got the same packet on a retry",
                after.allSatisfy { $0.grab != nil }
                    && winners.allSatisfy { $0.repeatedGrab == $0.grab }
            ),
            ("every viewer is in the room at the end", after.allSatisfy(isServed)),
            (
                "the member count is exact on every node, before and after the rain",
                (membersBefore + membersAfter).allSatisfy { $0 == viewers }
            ),
        ]
    }

    /// The errors that the viewers received last, to explain a failed check.
    var problems: [String] {
        guard !checks.allSatisfy(\.holds) else { return [] }
        return Set(after.compactMap(\.lastError)).sorted().map { "a viewer's last error: \($0)" }
    }

    var document: [String: Any] {
        [
            "id": room, "viewers": viewers, "outcomes": outcomes, "granted": winners.count,
            "fen": fen, "moved": moved, "chatSent": chatSent, "chatReceived": chatReceived,
            "membersBefore": membersBefore, "membersAfter": membersAfter,
            "nodes": nodes.indices.map { index -> [String: Any] in
                [
                    "node": nodes[index].name, "before": before.count { $0.node == index },
                    "after": after.count { $0.node == index },
                ]
            },
        ]
    }

    var lines: [String] {
        var lines = [
            "", "Live room: \(viewers) viewers over WebSocket",
            "  \(chatSent) chat messages were delivered "
                + "\(Figures.grouped(Int64(chatReceived))) times",
            "  the rain was announced in the room; \(winners.count) viewers won "
                + "\(Figures.yuan(fen)) over the same socket",
        ]
        if hasCrash { lines.append("  \(moved) viewers lost their node and came back on another") }
        var rows = [["", "viewers before", "after"]]
        for (index, node) in nodes.enumerated() {
            rows.append(
                [node.name] + [before, after].map { "\($0.count { $0.node == index })" })
        }
        rows.append(
            ["member count"]
                + [membersBefore, membersAfter].map {
                    Set($0).sorted().map(String.init).joined(separator: " or ")
                })
        return lines + Figures.table(rows)
    }
}
