import EdgeMachine
import EdgeTypes
import RoomTypes

/// What the lost records of rooms and inboxes were about.
extension LossLedger {
    /// True if a lost record of rooms or inboxes names this room or user.
    func names(_ name: String) -> Bool {
        guard lastNs != nil else { return false }
        var fields = FieldWriter()
        fields.put(blob: Array(name.utf8))
        return [GiftNote.domain, InboxDomain.id].contains {
            lastNs(of: $0, containing: fields.bytes) != nil
        }
    }

    /// True if the record of the back ends' event with this number is lost.
    func has(event number: UInt64) -> Bool {
        lastNs != nil
            && lastNs(of: GiftNote.domain, containing: ViewerReply.eventData(Int(number))) != nil
    }

    /// True if the room may give out offsets again without a new epoch.
    func mayRewind(_ room: RoomID) -> Bool { isUnnoticed && names(room.name) }

    /// True if the user's inbox has lost a record. Its shard then gives out a `seq` again, so the
    /// acknowledgement of a lost message may also remove later ones.
    func hasInbox(of user: String, shards: Int) -> Bool {
        guard lastNs != nil, let id = RoomUser(Array(user.utf8)) else { return false }
        return names(user) || has(.notices(id.shard(of: shards)))
    }

    /// True if an opening of the room may have stopped on its way to the live list or to followers.
    /// Other shards may drop the messages of a shard that has not noticed its loss.
    func mayLackOpening(of room: String) -> Bool { isUnnoticed || names(room) }
}
