import RoomTypes
import Rooms

/// Back ends that send notices and direct messages to the viewers' users, and hosts who go live.
final class InboxTraffic {
    static let host = "host"
    static let showPrefix = "show-"

    private unowned let rooms: RoomSimulation
    private var messageCount = 0
    private var showCount = 0
    /// The users whose follow of the host was acknowledged.
    private var followers: [String] = []
    /// The rooms whose opening was acknowledged, and that are never closed.
    private var live: Set<String> = []
    private(set) var hasCheckedList = false

    init(_ rooms: RoomSimulation) { self.rooms = rooms }

    private static func user(_ name: String) -> RoomUser {
        guard let user = RoomUser(Array(name.utf8)) else { preconditionFailure("a valid name") }
        return user
    }

    private func after(ms: UInt64, _ action: @escaping () -> Void) {
        rooms.schedule("a back end acts", 0, atNs: rooms.world.nowNs + ms * 1_000_000, action)
    }

    func start() {
        for name in Set(rooms.viewers.map(\.user)).sorted() {
            after(ms: rooms.below(6_000)) { [unowned self] in
                rooms.insist(rooms.call(.userFollow, [name, Self.host])) { [unowned self] _ in
                    if !followers.contains(name) { followers.append(name) }
                }
            }
        }
        after(ms: 500) { [unowned self] in sendNext() }
        after(ms: 1_000) { [unowned self] in openNext() }
    }

    /// Now and then a user gets more messages at once than an inbox keeps in memory.
    private func sendNext() {
        guard rooms.isBusy else { return }
        let name = rooms.viewers[Int(rooms.below(UInt64(rooms.viewers.count)))].user
        for _ in 0..<(messageCount == 0 || rooms.below(30) == 0 ? 40 : 1) { send(to: name) }
        after(ms: rooms.below(400)) { [unowned self] in sendNext() }
    }

    private func send(to name: String) {
        messageCount += 1
        let (number, recipient) = (messageCount, Self.user(name))
        let call: RoomCall =
            rooms.below(2) == 0
            ? rooms.call(.userSend, [name, "\(number)", ViewerReply.eventText(number)])
            : .direct(
                from: Self.user("sender-\(number)"), to: recipient, request: UInt64(number),
                text: Array("\(number)".utf8))
        rooms.insist(call) { [unowned self] result in
            if case .sent(let id, _) = result { rooms.inboxes.sent("n\(number)", to: name, id: id) }
        }
    }

    private func openNext() {
        guard rooms.isBusy else { return }
        showCount += 1
        let room = "\(Self.showPrefix)\(showCount)"
        let (owed, willClose) = (followers, showCount % 3 == 0)
        if willClose { rooms.inboxes.closes(room: room) }
        rooms.insist(rooms.call(.open, [room, "HOST", Self.host, "TITLE", "t"])) {
            [unowned self] _ in
            if willClose { return rooms.insist(rooms.call(.close, [room])) { _ in } }
            live.insert(room)
            for name in owed { rooms.inboxes.sent(room, to: name, id: nil) }
        }
        after(ms: rooms.below(3_000)) { [unowned self] in openNext() }
    }

    /// After faults have healed, the live list has each open room once.
    func checkList() {
        hasCheckedList = false
        rooms.insist(.list(cursor: 0, count: 1_000, knownVersion: 0)) { [unowned self] result in
            guard rooms.isChecking, case .list(let page) = result else { return }
            hasCheckedList = true
            let listed = (page.rooms ?? []).map(\.room.name)
            let live = live.filter { !rooms.world.lost.mayLackOpening(of: $0) }
            guard listed.filter(live.contains).sorted() != live.sorted() else { return }
            rooms.world.fail("live-list", "\(live.sorted()) are open, but the list is \(listed)")
        }
    }
}
