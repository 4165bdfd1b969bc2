import EdgeTypes
import JSON
import RoomTypes
import Rooms
import ViewerProtocol

/// A few commands with a room, a host and a guest of their own, and a check of their effect.
///
/// No other client touches these, so the result is known exactly, whatever the faults were.
struct RoomStory {
    enum Sender: CaseIterable {
        case backEnd, viewer
    }

    /// Something that one command turns on and another turns off.
    enum Toggle: CaseIterable {
        case mute, ban, slow, follow, block
    }

    enum Plot {
        case toggle(Toggle, by: Sender, isUndone: Bool)
        case delete(by: Sender)
        case pin(by: Sender)
        case shield(by: Sender)
        case show, lockOut, detach
        case directMessage, kick, disconnect, rain, order

        static var all: [Plot] {
            var plots: [Plot] = [.directMessage, .kick, .disconnect, .rain, .order]
            for sender in Sender.allCases {
                plots.append(.delete(by: sender))
                // Only viewers can block.
                for toggle in Toggle.allCases where toggle != .block || sender == .viewer {
                    plots += [false, true].map { .toggle(toggle, by: sender, isUndone: $0) }
                }
            }
            return plots + [.show, .detach, .pin(by: .backEnd), .pin(by: .viewer), .lockOut]
                + Sender.allCases.map { .shield(by: $0) }
        }
    }

    unowned let rooms: RoomSimulation
    let number: Int
    let plot: Plot

    /// Also the id of the story's rain or SKU.
    var room: String { "story-\(number)" }
    var channel: String { "room:\(room)" }
    var host: String { "host-\(number)" }
    /// A number, so that a request to the pools can carry it.
    var guest: String { "\(900_000 + number)" }

    func act() {
        switch plot {
        // The opening must come after the follow.
        case .toggle(.follow, let sender, let isUndone): turnOn(.follow, sender, isUndone: isUndone)
        case .toggle(let toggle, let sender, let isUndone):
            openRoom { turnOn(toggle, sender, isUndone: isUndone) }
        case .delete(let sender): openRoom { chat { delete($0, sender) } }
        case .pin(let sender): openRoom { chat { pin($0, sender) } }
        case .shield(let sender): openRoom { shield(sender) }
        case .show: hostShow()
        case .lockOut: lockOut()
        case .detach: detach()
        case .directMessage: directMessage()
        case .kick: throwOut(.kick, [room, guest])
        case .disconnect: throwOut(.userDisconnect, [guest])
        case .rain: rain()
        case .order: order()
        }
    }

    private func openRoom(then next: @escaping () -> Void) {
        command(.open, [room, "HOST", host]) { _, _ in next() }
    }

    // MARK: Toggles

    private func turnOn(_ toggle: Toggle, _ sender: Sender, isUndone: Bool) {
        turn(toggle, true, sender) { wasRetried in
            guard isUndone else { return finish(toggle, expecting: true) }
            turn(toggle, false, sender) { _ in
                // An earlier attempt to turn it on may still arrive.
                finish(toggle, expecting: wasRetried ? nil : false)
            }
        }
    }

    private func turn(
        _ toggle: Toggle, _ isOn: Bool, _ sender: Sender,
        done: @escaping (_ wasRetried: Bool) -> Void
    ) {
        func send(_ command: RoomCommand, _ words: String...) {
            self.command(command, words) { _, wasRetried in done(wasRetried) }
        }
        func call(_ method: ViewerMethod, _ fields: String, as user: String) {
            self.call(method, fields, as: user) { _, wasRetried in done(wasRetried) }
        }
        let (inRoom, target) = (#""room":"\#(room)""#, #""user":"\#(guest)""#)
        let length = isOn ? "3600" : "0"
        switch (toggle, sender) {
        case (.mute, .backEnd): send(.mute, room, guest, length)
        case (.mute, .viewer): call(.mute, #"\#(inRoom),\#(target),"seconds":\#(length)"#, as: host)
        case (.ban, .backEnd): send(isOn ? .ban : .unban, room, guest)
        case (.ban, .viewer): call(isOn ? .ban : .unban, "\(inRoom),\(target)", as: host)
        case (.slow, .backEnd): send(.set, room, "SLOW", length)
        case (.slow, .viewer): call(.slow, #"\#(inRoom),"ms":\#(length)"#, as: host)
        case (.follow, .backEnd): send(isOn ? .userFollow : .userUnfollow, guest, host)
        case (.follow, .viewer): call(isOn ? .follow : .unfollow, #""host":"\#(host)""#, as: guest)
        case (.block, _): call(isOn ? .block : .unblock, target, as: host)
        }
    }

    /// - Parameter expected: nil if the toggle may be on or off.
    private func finish(_ toggle: Toggle, expecting expected: Bool?) {
        func acted() {
            rooms.stories.acted(self) {
                observe(toggle) { isOn in
                    let hasEnded = toggle == .mute && !isOn && mayHavePassed(seconds: 3_600)
                    conclude(isOn == expected ?? isOn || hasEnded, "it is \(isOn ? "on" : "off")")
                }
            }
        }
        if toggle == .follow { openRoom(then: acted) } else { acted() }
    }

    /// True if a node that could not know better has served by times that are so far apart.
    func mayHavePassed(seconds: Int64) -> Bool {
        let passedMs = Int64(rooms.world.nowNs / 1_000_000)
        return passedMs + (rooms.world.trueTime?.excusedSpanMs ?? 0) >= 1_000 * seconds
    }

    /// Finds out whether a toggle is on, as the guest would notice it.
    private func observe(_ toggle: Toggle, done: @escaping (Bool) -> Void) {
        func isRejected(with code: UInt64, channel: String?, _ frame: @escaping () -> [UInt8]?) {
            insist { again in
                ViewerVisit.begin(rooms, user: guest, channel: channel, command: frame()) {
                    switch $0 {
                    case .reply: done(false)
                    case .error(code): done(true)
                    case .error, .pools, .closed, .timedOut: again()
                    }
                }
            }
        }
        switch toggle {
        case .mute: isRejected(with: 1_002, channel: channel) { ViewerCommand.chat(channel) }
        case .ban: isRejected(with: 103, channel: channel) { nil }
        case .block:
            isRejected(with: 403, channel: nil) {
                rooms.frame(.directSend, #""to":"\#(host)","text":"hello""#)
            }
        case .slow:
            command(.info, [room]) { result, _ in
                if case .info(let info) = result { done(info.slowMs == 3_600) }
            }
        case .follow: unacknowledged(of: guest) { done($0 == 1) }
        }
    }

    private func unacknowledged(of user: String, done: @escaping (UInt32) -> Void) {
        command(.userInfo, [user]) { result, _ in
            if case .userInfo(_, _, let count) = result { done(count) }
        }
    }

    // MARK: Messages

    /// Chats until the history has a message.
    private func chat(then next: @escaping (_ id: String) -> Void) {
        insist { again in
            let chat = ViewerCommand.chat(channel)
            ViewerVisit.begin(rooms, user: guest, channel: channel, command: chat) { _ in
                history { ids in
                    guard let id = ids.first else { return again() }
                    next(id)
                }
            }
        }
    }

    private func delete(_ id: String, _ sender: Sender) {
        func deleted() {
            history { ids in
                expect(!ids.contains(id), "the history still has the deleted message \(id)")
                rooms.stories.acted(self) {
                    history { conclude(!$0.contains(id), "the deleted message \(id) is back") }
                }
            }
        }
        switch sender {
        case .backEnd: command(.delete, [room, id]) { _, _ in deleted() }
        case .viewer:
            call(.delete, #""room":"\#(room)","id":"\#(id)""#, as: host) { _, _ in deleted() }
        }
    }

    private func history(done: @escaping (_ ids: [String]) -> Void) {
        call(.messages, #""room":"\#(room)""#, as: host) { reply, _ in
            let ids = Array(reply.utf8).withUnsafeBytes {
                JSONSlice(validating: $0)?["rpc"]?["data"]?["messages"]?.elements
                    .compactMap { $0["id"]?.text?.bytes }
            }
            done((ids ?? []).map { String(decoding: $0, as: UTF8.self) })
        }
    }

    /// The message is sent again after the faults, and must still be the only one.
    private func directMessage() {
        let fields = #""to":"\#(host)","text":"hello","key":"k""#
        call(.directSend, fields, as: guest) { _, _ in
            rooms.stories.acted(self) {
                call(.directSend, fields, as: guest) { reply, _ in
                    expect(reply.contains(#""repeat""#), "the retry gets \(reply)")
                    unacknowledged(of: host) { conclude($0 == 1, "the inbox has \($0) messages") }
                }
            }
        }
    }

    /// Both commands act only on the connections that are known, so under faults they may miss.
    private func throwOut(_ command: RoomCommand, _ words: [String]) {
        insist { again in
            ViewerVisit.begin(
                rooms, user: guest, channel: channel, command: nil,
                stay: { rooms.send(rooms.call(command, words)) { _ in } },
                done: { outcome in
                    switch (command, outcome) {
                    case (.kick, .error(2_000)), (.userDisconnect, .closed(.disconnected)):
                        rooms.stories.acted(self) { rooms.stories.checked(self) }
                    default: again()
                    }
                })
        }
    }

    // MARK: Pools

    /// The room announces a rain, and the guest's retry gets the packet of the first grab.
    private func rain() {
        let fields = #""id":"\#(room)""#
        create(["RAIN.CREATE", room, "AMOUNT", "1000", "COUNT", "10"]) {
            command(.attach, [room, "rain", room]) { _, _ in
                callPools(.rainGrab, fields, until: ["granted", "repeat"]) { first in
                    rooms.stories.acted(self) {
                        callPools(.rainGrab, fields, until: ["granted", "repeat"]) {
                            expect(
                                $0 == .array([.text("repeat"), first[1]]), "\(first), then \($0)")
                            checkAnnouncement()
                        }
                    }
                }
            }
        }
    }

    private func checkAnnouncement() {
        insist { again in
            ViewerVisit.begin(rooms, user: guest, channel: channel, command: nil) { outcome in
                guard case .reply(let reply) = outcome else { return again() }
                conclude(reply.contains(#""id":"\#(room)""#), "the subscribe gets \(reply)")
            }
        }
    }

    /// However often the reserve was retried, one cancel frees all units.
    private func order() {
        let fields = #""sku":"\#(room)","qty":1,"key":"k""#
        create(["STOCK.CREATE", room, "UNITS", "10", "LIMIT", "5", "HOLD", "3600"]) {
            callPools(.stockReserve, fields, until: ["reserved", "repeat"]) { reserved in
                let order = #""order":"\#(reserved[1].text ?? "")""#
                callPools(.orderCancel, order, until: ["cancelled"]) { _ in
                    rooms.stories.acted(self) {
                        rooms.pools.insist(["STOCK.INFO", room]) {
                            conclude($0["available"] == .integer(10), "the SKU is \($0)")
                        }
                    }
                }
            }
        }
    }

    func create(_ words: [String], then next: @escaping () -> Void) {
        rooms.pools.insist(words + ["SLICES", "1", "DURABILITY", "journal"]) { _ in next() }
    }
}
