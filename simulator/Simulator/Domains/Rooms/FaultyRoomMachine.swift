import EdgeTypes
import Foundation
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
    /// A subscribe that could not recover says that it has.
    case claimsRecovery
    /// The viewer in each loop's first slot gets no publications.
    case mutesViewer
    case undercountsMembers
    case undercountsUsers
    /// A directory ignores other nodes.
    case ignoresRemoteUsers
    /// A home renews the interest of a silent node.
    case keepsDeadNodes
}

final class FaultyRoomMachine: RoomMachine {
    private let defect: RoomDefect
    private var writes = 0
    private var heldChat: [RoomID: [LaneItem]] = [:]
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
        guard defect == .ignoresRequestIDs, case .publish(let room, _, let data) = call else {
            return super.submit(call, token: token, now: now)
        }
        super.submit(.publish(room, request: 0, data: data), token: token, now: now)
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
        case .mutesViewer where isPush && slot == 0: return []
        case .claimsRecovery:
            let claim = #""recovered":true,"was_recovering""#
            return Array(text.replacingOccurrences(of: #""was_recovering""#, with: claim).utf8)
        default: return message
        }
    }
}
