/// A message that its sender was told is sent enters the recipient's inbox once, and stays there until
/// it is read. Each connection gets the messages in order.
final class InboxOracle {
    /// A message by its user and its name: `n12` for a back end's number, or a room's id.
    private struct Message: Hashable, Comparable {
        var user: String
        var name: String

        static func < (left: Message, right: Message) -> Bool {
            (left.user, left.name) < (right.user, right.name)
        }
    }

    private unowned let world: World
    private var ids: [Message: String] = [:]
    private var owed: Set<Message> = []
    private var read: Set<Message> = []
    /// Rooms that were closed. A late retry of their opening opens them again.
    private var closed: Set<String> = []
    /// A user whose inbox was not empty at the end.
    private var waiting: String?

    init(_ world: World) { self.world = world }

    /// The sender was told that the message is sent. A go-live notice's id is not known.
    func sent(_ name: String, to user: String, id: String?) {
        let message = Message(user: user, name: name)
        owed.insert(message)
        if let id { note(id, of: message) }
    }

    func stillWaits(for user: String) { if !isDamaged(user) { waiting = user } }

    func closes(room: String) { closed.insert(room) }

    /// - Parameter seen: what the connection has read before.
    /// - Returns: true if no connection of the user has read the message before.
    func read(_ name: String, id: String, seq: UInt64, by user: String, seen: [UInt64]) -> Bool {
        let message = Message(user: user, name: name)
        if seq < seen.last ?? 0, !seen.contains(seq), !isDamaged(user) {
            world.fail("inbox-order", "\(user) reads \(name) at \(seq), after \(seen.last ?? 0)")
        }
        if !closed.contains(name) { note(id, of: message) }
        return read.insert(message).inserted
    }

    private func note(_ id: String, of message: Message) {
        guard let other = ids.updateValue(id, forKey: message), other != id else { return }
        if isExcused(message) { return }
        world.fail("inbox-once", "\(message.user) has \(message.name) as \(other) and as \(id)")
    }

    private func isDamaged(_ user: String) -> Bool {
        world.lost.hasInbox(of: user, shards: world.scenario.shards)
    }

    /// True if a loss may have removed the message, or made its sender's retry a new one.
    private func isExcused(_ message: Message) -> Bool {
        if isDamaged(message.user) { return true }
        // The records that register a shard's followers name only their host.
        return message.name.hasPrefix(InboxTraffic.showPrefix)
            && (world.lost.mayLackOpening(of: message.name) || world.lost.names(InboxTraffic.host))
    }

    /// After faults have healed, all that is owed has been read, and every inbox is empty.
    func check() {
        if let waiting { world.fail("inbox-lost", "messages still wait for \(waiting)") }
        let lost = owed.subtracting(read).filter { !closed.contains($0.name) && !isExcused($0) }
        guard let first = lost.min() else { return }
        world.fail(
            "inbox-lost", "\(first.user) never got \(first.name), nor \(lost.count - 1) more")
    }
}
