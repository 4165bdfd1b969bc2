import RoomTypes
import ViewerProtocol

/// The members that one node has in one room.
///
/// A user keeps its slot while it has a connection, so paging by slot lists every user who stays
/// for the whole listing.
struct Roster {
    private struct Connection {
        var viewer: ViewerRef
        var info: [UInt8]
    }

    private var users = SlotMap<RoomUser, [Connection]>()
    /// Guests are counted here, but are not listed.
    private(set) var membersByCore: [UInt32]

    init(cores: UInt16) { membersByCore = Array(repeating: 0, count: Int(cores)) }

    var memberCount: UInt32 { membersByCore.reduce(0, +) }
    var userCount: UInt32 { UInt32(users.count) }

    mutating func add(_ joiner: Joiner) {
        membersByCore[Int(joiner.viewer.core)] += 1
        guard let user = joiner.user else { return }
        let slot = users.slot(of: user) { [] }
        users[slot].append(Connection(viewer: joiner.viewer, info: joiner.info))
    }

    /// - Precondition: the viewer was added.
    mutating func remove(_ viewer: ViewerRef, _ user: RoomUser?) {
        membersByCore[Int(viewer.core)] -= 1
        guard let user, let slot = users.slot(of: user) else { return }
        users[slot].removeAll { $0.viewer == viewer }
        if users[slot].isEmpty { users.remove(at: slot) }
    }

    func connections(of user: RoomUser) -> [ViewerRef] {
        users.slot(of: user).map { users[$0].map(\.viewer) } ?? []
    }

    /// Appends users from slot `start` on, until `page` has `count`.
    ///
    /// - Returns: the slot at which the next page begins; nil if no user is left.
    func list(from start: Int, count: Int, into page: inout [RoomUser]) -> Int? {
        let listed = Set(page)
        for slot in users.slots.dropFirst(start) where users.isUsed(slot) {
            guard page.count < count else { return slot }
            if !listed.contains(users.key(at: slot)) { page.append(users.key(at: slot)) }
        }
        return nil
    }

    /// Appends connections until `clients` has `RoomLimits.pageEntries`, or would outgrow a message.
    func list(into clients: inout [ClientInfo]) {
        var infoBytes = clients.reduce(0) { $0 + $1.connectionInfo.count }
        for slot in users.slots where users.isUsed(slot) {
            for connection in users[slot] {
                infoBytes += connection.info.count
                guard clients.count < RoomLimits.pageEntries,
                    infoBytes <= RoomLimits.presenceInfoBytes
                else { return }
                clients.append(
                    ClientInfo(
                        client: connection.viewer.clientID, user: users.key(at: slot).bytes,
                        connectionInfo: connection.info))
            }
        }
    }
}
