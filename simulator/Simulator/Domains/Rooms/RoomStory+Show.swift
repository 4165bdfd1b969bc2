import Rooms

/// Stories about what `room.info` shows.
extension RoomStory {
    /// A message is pinned. After the faults it is still there, until it is unpinned.
    func pin(_ id: String, _ sender: Sender) {
        func turn(_ isOn: Bool, then next: @escaping () -> Void) {
            switch sender {
            case .backEnd:
                command(isOn ? .pin : .unpin, isOn ? [room, id] : [room]) { _, _ in next() }
            case .viewer:
                call(isOn ? .pin : .unpin, #""room":"\#(room)","id":"\#(id)""#, as: host) { _, _ in
                    next()
                }
            }
        }
        turn(true) { checkLater(shows: id) { turn(false, then: $0) } }
    }

    /// The shield is turned on. After the faults it still is, until it is turned off.
    func shield(_ sender: Sender) {
        func turn(_ isOn: Bool, then next: @escaping () -> Void) {
            switch sender {
            case .backEnd: command(.shield, [room, isOn ? "on" : "off"]) { _, _ in next() }
            case .viewer:
                call(.shield, #""room":"\#(room)","on":\#(isOn)"#, as: host) { _, _ in next() }
            }
        }
        turn(true) { checkLater(shows: #""shield":true"#) { turn(false, then: $0) } }
    }

    /// A host opens the room by the token's claim, and closes it after the faults.
    func hostShow() {
        let fields = #""room":"\#(room)""#
        call(.open, fields, as: host) { _, _ in
            checkLater(shows: #""state":"live""#) { next in
                call(.close, fields, as: host) { _, _ in next() }
            }
        }
    }

    /// A back end closes a host's room. After the faults the host still cannot open it.
    func lockOut() {
        let fields = #""room":"\#(room)""#
        func reopen(_ again: @escaping () -> Void) {
            ViewerVisit.begin(rooms, user: host, channel: nil, command: rooms.frame(.open, fields))
            {
                switch $0 {
                case .error(403): conclude(true, "")
                case .reply:
                    conclude(mayHavePassed(seconds: 86_400), "the host has opened a locked room")
                case .error, .pools, .closed, .timedOut: again()
                }
            }
        }
        call(.open, fields, as: host) { _, _ in
            command(.close, [room]) { _, _ in rooms.stories.acted(self) { insist(reopen) } }
        }
    }

    func detach() {
        let words = [room, "stock", room]
        create(["STOCK.CREATE", room, "UNITS", "10"]) {
            command(.attach, words) { _, _ in
                checkLater(shows: #""type":"stock""#) { next in
                    command(.detach, words) { _, _ in next() }
                }
            }
        }
    }

    private func checkLater(
        shows text: String, until undo: @escaping (@escaping () -> Void) -> Void
    ) {
        let fields = #""room":"\#(room)""#
        rooms.stories.acted(self) {
            call(.info, fields, as: guest) { before, _ in
                expect(before.contains(text), "\(before) lacks \(text)")
                undo {
                    call(.info, fields, as: guest) { after, _ in
                        conclude(!after.contains(text), "\(after) still has \(text)")
                    }
                }
            }
        }
    }
}
