import EdgeTypes
import RoomTypes
import Rooms
import ViewerProtocol

/// A viewer of one room that behaves like an SDK: it answers pings, reconnects to any node, and
/// subscribes again with recovery.
final class RoomViewer: RoomClient {
    private enum State {
        case offline, connecting, connected, subscribing, subscribed, unsubscribing
    }

    unowned let rooms: RoomSimulation
    let index: Int
    let room: Int
    /// Some users have two viewers of the same room.
    let user: String
    private(set) var socket: RoomSocket?
    private var state = State.offline
    /// When the viewer gives up on the connection.
    private var deadlineNs: UInt64 = 0

    /// The `seq` of each message of the inbox that this connection has read, in order.
    private var seen: [UInt64] = []
    private var owesAcknowledgement = false
    private var awaitsHistory = false
    private var nextReadNs: UInt64 = 0

    private static let commandNs: UInt64 = 5_000_000_000
    /// A ping interval and a pong timeout.
    private static let silenceNs: UInt64 = 7_000_000_000

    init(_ rooms: RoomSimulation, index: Int) {
        self.rooms = rooms
        self.index = index
        room = index % rooms.ids.count
        user = "u\(room)-\(index / rooms.ids.count * 3 / 4)"
    }

    private var world: World { rooms.world }
    private var channel: String { rooms.ids[room].channel }
    var isSubscribed: Bool { state == .subscribed }

    /// Acts about twice a second.
    func turn() {
        let nextNs = world.nowNs + 200_000_000 + rooms.below(600_000_000)
        rooms.schedule("turn of a viewer", index, atNs: nextNs) { [self] in turn() }
        if state != .offline, world.nowNs > deadlineNs { disconnect() }
        // Some viewers acknowledge late, so that messages pile up and are sent again.
        if owesAcknowledgement, let seq = seen.last,
            !rooms.isBusy || index % 3 != 0 || rooms.below(15) == 0
        {
            owesAcknowledgement = false
            socket?.sendToServer(rooms.frame(.acknowledge, #""seq":\#(seq)"#, as: .acknowledge))
        }
        switch state {
        case .offline:
            guard let host = rooms.anyHost() else { return }
            socket = RoomSocket(self, host, name: "viewer \(index)", room: room)
            send(ViewerCommand.connect(user: user), awaiting: .connecting)
        case .connected: subscribe()
        case .subscribed: if rooms.isBusy { act() }
        case .connecting, .subscribing, .unsubscribing: break
        }
    }

    private func act() {
        switch rooms.below(100) {
        case 0..<2: disconnect()
        case 2..<4: send(ViewerCommand.unsubscribe(channel), awaiting: .unsubscribing)
        case 4..<30: socket?.sendToServer(ViewerCommand.chat(channel))
        case 30..<45 where index % 4 == 3: socket?.stall(forNs: rooms.below(5_000_000_000))
        case 45..<50: like()
        default: break
        }
    }

    func like() {
        socket?.sendToServer(rooms.frame(.like, #""room":"\#(rooms.ids[room].name)""#))
    }

    /// All viewers of a room do this after the same events, so their reads are shared.
    private func readWithCrowd(after offset: UInt64) {
        guard offset % 4 == 0, rooms.isBusy, !awaitsHistory, world.nowNs >= nextReadNs else {
            return
        }
        (awaitsHistory, nextReadNs) = (true, world.nowNs + 1_000_000_000)
        rooms.reads.asks(self)
        socket?.sendToServer(ViewerCommand.history(channel))
        let method = [ViewerMethod.messages, .members, .giftTop, .info][Int(offset / 4 % 4)]
        let fields = #""room":"\#(rooms.ids[room].name)","count":1"#
        socket?.sendToServer(rooms.frame(method, fields, as: method == .members ? .roster : .read))
    }

    private func subscribe() {
        rooms.gaps.subscribes(self)
        send(
            ViewerCommand.subscribe(channel, from: rooms.gaps.position(of: self)),
            awaiting: .subscribing)
    }

    private func send(_ command: [UInt8], awaiting next: State) {
        socket?.sendToServer(command)
        state = next
        deadlineNs = world.nowNs + Self.commandNs
    }

    func poolsReplied(_ result: CallResult) {
        world.fail("room-protocol", "viewer \(index) has not called the pools, and gets \(result)")
    }

    func closed(_ code: CloseCode?) {
        if code == .disconnected { world.fail("room-protocol", "viewer \(index) is disconnected") }
        disconnect()
    }

    private func disconnect() {
        socket.take()?.closeFromViewer()
        (state, seen, awaitsHistory) = (.offline, [], false)
    }

    func receive(_ message: [UInt8]) {
        world.digest(message)
        world.note("viewer \(index) reads \(String(decoding: message, as: UTF8.self))")
        for reply in ViewerReply.parse(message) where socket != nil { take(reply) }
        if state == .subscribed || state == .connected { deadlineNs = world.nowNs + Self.silenceNs }
    }

    private func take(_ reply: ViewerReply) {
        switch (reply, state) {
        case (.ping, _): socket?.sendToServer(ViewerCommand.pong)
        case (.done(.connect), .connecting): subscribe()
        // Connections that a partition has left behind count against the user's limit.
        case (.failed(.connect, code: 106), .connecting): disconnect()
        case (.failed(.subscribe, code: 100), .subscribing): state = .connected
        case (.done(.unsubscribe), .unsubscribing): state = .connected
        case (.done(.chat), _), (.failed(.chat, _), _), (.done(.acknowledge), _): break
        // A like fails if the subscription has just ended, or the user calls too often.
        case (.done(.call), _), (.failed(.call, code: 403), _), (.failed(.call, code: 429), _):
            break
        case (.done(.read), _), (.failed(.read, code: 429), _),
            (.failed(.read, code: 503...504), _), (.failed(.roster, code: 429), _),
            (.failed(.roster, code: 503...504), _):
            break
        case (.failed(.roster, code: 403), _): break
        case (.failed(.history, code: 100), _), (.failed(.history, code: 111), _):
            awaitsHistory = false
        case (.history(let position), _) where awaitsHistory:
            awaitsHistory = false
            rooms.report.histories += 1
            rooms.reads.replied(self, at: position)
        case (.failed(.acknowledge, _), _): owesAcknowledgement = true
        case (.inbox(let name, let id, let seq), _) where state != .connecting:
            if rooms.inboxes.read(name, id: id, seq: seq, by: user, seen: seen) {
                rooms.report.messages += 1
                if name.hasPrefix("show") { rooms.report.liveNotices += 1 }
            }
            if seq > seen.last ?? 0 { seen.append(seq) }
            owesAcknowledgement = true
        case (.subscribed(let position, let isRecovered, let missed), .subscribing):
            state = .subscribed
            rooms.gaps.subscribed(self, at: position, isRecovered: isRecovered)
            rooms.order.subscribed(self)
            if !missed.isEmpty { rooms.report.recoveries += 1 }
            for item in missed { read(item) }
        case (.publication(let item), .subscribed), (.publication(let item), .unsubscribing):
            read(item)
        case (.unsubscribed(code: 2_500), .subscribed):
            rooms.report.lostPositions += 1
            subscribe()
        case (.unsubscribed(code: 2_500), .unsubscribing): break
        default: world.fail("room-protocol", "viewer \(index) is \(state) and reads \(reply)")
        }
    }

    private func read(_ item: ViewerReply.Item) {
        switch item {
        case .event(let offset, let number):
            rooms.report.events += 1
            let position = rooms.gaps.read(self, offset: offset, number: number)
            rooms.order.read(self, event: number, at: position)
            rooms.reads.read(self, eventAt: position)
            readWithCrowd(after: offset)
        case .chat(let id):
            rooms.report.chat += 1
            rooms.order.read(self, chat: id)
        case .stats: break
        }
    }
}
