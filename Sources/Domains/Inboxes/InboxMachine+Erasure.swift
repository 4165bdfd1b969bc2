import EdgeMachine
import EdgeTypes
import RoomTypes

/// The commands that nodes send to inboxes: see `Erasure`. A case's place is its number on the bus.
public enum InboxCommand: UInt8, CaseIterable, Sendable {
    case survey, erase

    var spec: CommandSpec {
        switch self {
        case .survey: Erasure.surveySpec("inbox.survey")
        case .erase: Erasure.eraseSpec("inbox.erase")
        }
    }

    /// The command as a listener submits it.
    public var declared: DeclaredCommand { Domain.inboxes(hasStore: false).commands[Int(rawValue)] }
}

/// Erasing a user removes messages and follows in both directions, and the user's own blocks. Other
/// users' blocks stay, as bans do.
extension InboxMachine: ErasingMachine {
    public static var erasureRecord: UInt8 { InboxRecord.userErased.rawValue }

    public func survey(_ user: UserName, _ step: ShardStep) -> UserSurvey {
        guard let slot = blocks.find(RoomUser(name: user)) else { return UserSurvey() }
        return UserSurvey(
            facts: blocks[slot].blocked.users.map {
                .map([.init("type", .text("block")), .init("user", .text($0.description))])
            })
    }

    mutating func apply(_ erasure: Erasure, _ step: inout ShardStep) {
        let user = RoomUser(name: erasure.user)
        if let slot = inboxes.find(user) { inboxes.remove(slot) }
        for slot in inboxes.slots { Self.remove(from: slot, of: &inboxes) { $0.sender == user } }
        if let slot = blocks.find(user) {
            relationCount -= blocks[slot].blocked.count
            blocks.remove(slot)
        }
        // Slots differ between replicas, but the records that this sends must have one order.
        let hosts = followers.slots.filter { followers[$0].users.contains(user) }
        for host in hosts.map({ followers[$0].name }).sorted() {
            _ = applyFollow(Relation(user: user, other: host, isOn: false), &step)
        }
        for follower in followers.find(user).map({ Array(followers[$0].users.users) }) ?? [] {
            _ = applyFollow(Relation(user: follower, other: user, isOn: false), &step)
        }
        for slot in notices.slots where notices[slot].isComplete && notices[slot].cursor == user {
            notices[slot].cursor = nil
        }
    }
}
