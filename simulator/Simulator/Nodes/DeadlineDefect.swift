import EdgeTypes

/// Requests that a faulty listener leaves without a deadline, to prove that `DeadlineOracle`
/// notices them.
public enum DeadlineDefect: Sendable, CaseIterable {
    /// Those whose reply waits for a commit on the client's own node.
    case heldReplyWaits
    /// Those that were forwarded to another node.
    case forwardWaits

    func overlooks(_ ticket: Ticket, at node: SimulatedNode) -> Bool {
        switch self {
        case .heldReplyWaits:
            node.cores.flatMap(\.held).contains { held in
                if case .reply(let reply, _) = held.item { reply.ticket == ticket } else { false }
            }
        case .forwardWaits: node.asked.items.contains { $0.item.ticket == ticket }
        }
    }
}
