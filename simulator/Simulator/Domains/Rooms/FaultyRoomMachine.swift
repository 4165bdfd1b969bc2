import EdgeTypes
import Foundation
import RoomTypes
import Rooms

/// A bug that a wrapper adds to the room core, to show that an oracle can fail.
public enum RoomDefect: Sendable, CaseIterable {
    /// A node passes on a batch's chat one batch late.
    case delaysChat
    /// A node changes the payload of events.
    case altersEvents
    case ignoresRequestIDs
    /// Every 40th write of events is left out.
    case skipsWrites
    /// A subscribe says that it has recovered, but at another offset.
    case claimsRecovery
    /// A subscribe never recovers.
    case forgetsEvents
    /// A retry of a notice makes another one.
    case repeatsNotices
    /// Notices are never written to connections.
    case dropsNotices
    /// The viewer in each loop's first slot gets no publications.
    case mutesViewer
    case undercountsMembers
    case undercountsUsers
    /// A directory ignores other nodes.
    case ignoresRemoteUsers
    /// A home renews the interest of a silent node.
    case keepsDeadNodes
    /// A back end's ban gets `OK`, but changes nothing.
    case ignoresBans
    /// A home ignores the likes of other nodes.
    case dropsLikes
    /// A hub replies to `history` with the result of the read before.
    case reusesReads
}

final class FaultyRoomMachine: RoomMachine {
    private let defect: RoomDefect
    private var writes = 0
    private var heldChat: [RoomID: [LaneItem]] = [:]
    /// By epoch.
    private var histories: [UInt64: RoomResult] = [:]
    private var interests: [(interest: Interest, atNs: UInt64)] = []

    init(_ defect: RoomDefect, place: RoomPlace, settings: RoomSettings) {
        self.defect = defect
        super.init(place: place, settings: settings)
    }

    override func receive(_ message: RoomMessage, now: Instant) {
        switch (defect, message) {
        case (.delaysChat, .batch(var batch)):
            let chat = batch.items.filter { $0.lane == .chat }
            batch.items.removeAll { $0.lane == .chat }
            batch.items += heldChat.updateValue(chat, forKey: batch.room) ?? []
            core.receive(.batch(batch))
        case (.altersEvents, .batch(var batch)):
            for index in batch.items.indices where batch.items[index].lane == .event {
                batch.items[index].data.insert(UInt8(ascii: "9"), at: #"{"n":"#.utf8.count)
            }
            core.receive(.batch(batch))
        case (.undercountsMembers, .interest(var interest)):
            interest.members = min(interest.members, 1)
            core.receive(.interest(interest))
        case (.undercountsUsers, .interest(var interest)):
            interest.users = 0
            core.receive(.interest(interest))
        case (.dropsLikes, .interest(var interest)):
            interest.likes = 0
            core.receive(.interest(interest))
        case (.reusesReads, .result(let id, let result)):
            guard case .shared(_, .history(let position, _)) = result else {
                return core.receive(message)
            }
            core.receive(
                .result(callID: id, histories.updateValue(result, forKey: position.epoch) ?? result)
            )
        case (.ignoresRemoteUsers, .userCount), (.ignoresRemoteUsers, .userDigest): break
        case (.keepsDeadNodes, .interest(let interest)):
            interests.removeAll {
                $0.interest.room == interest.room && $0.interest.origin.node == interest.origin.node
            }
            interests.append((interest, now.monotonicNs))
            core.receive(message)
        default: core.receive(message)
        }
    }

    override func submit(_ call: RoomCall, token: UInt64, now: Instant) {
        var call = call
        switch (defect, call) {
        case (.ignoresRequestIDs, .publish(let room, _, let data)):
            call = .publish(room, request: 0, data: data)
        case (.repeatsNotices, .deliver(let sender, let recipient, _, let body, let details)):
            call = .deliver(from: sender, to: recipient, request: 0, body: body, details: details)
        case (.ignoresBans, .edit(let room, .ban(let user, _), let participant)):
            call = .edit(room, .unban(user), by: participant)
        default: break
        }
        super.submit(call, token: token, now: now)
    }

    override func run(now: Instant, leader: (ShardID) -> ShardLeader?) {
        for index in interests.indices
        where interests[index].atNs + 2_000_000_000 < now.monotonicNs {
            interests[index].atNs = now.monotonicNs
            interests[index].interest.origin.boot &+= 1
            core.receive(.interest(interests[index].interest))
        }
        super.run(now: now, leader: leader)
    }

    override func written(_ message: [UInt8], slot: UInt32) -> [UInt8] {
        let text = String(decoding: message, as: UTF8.self)
        let isPush = text.contains(#""pub":"#)
        switch defect {
        case .skipsWrites where isPush && text.contains(#""offset":"#):
            writes += 1
            return writes % 40 == 0 ? [] : message
        case .mutesViewer where isPush && slot == 0 && text.contains("room:"): return []
        case .claimsRecovery where text.contains(#""recovered":true"#):
            // An offset of 0 is left out, so this adds one. The last field of a name counts.
            let wrong = #""offset":1000000,"positioned""#
            return Array(text.replacingOccurrences(of: #""positioned""#, with: wrong).utf8)
        case .forgetsEvents:
            return Array(text.replacingOccurrences(of: #""recovered""#, with: #""not""#).utf8)
        case .dropsNotices where text.contains(#""type":"notice""#):
            let others = text.split(separator: "\n").filter { !$0.contains(#""type":"notice""#) }
            return Array(others.joined(separator: "\n").utf8)
        default: return message
        }
    }
}
