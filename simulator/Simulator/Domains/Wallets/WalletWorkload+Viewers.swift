import EdgeLedger
import EdgeMemory
import EdgeTypes
import Procedures
import RoomTypes
import Rooms

/// The clients of gifts, and of viewers' red packets.
extension WalletWorkload {
    private var rooms: [(id: String, host: String)] {
        [(scenario.id("gifts-a"), "1"), (scenario.id("gifts-b"), "ann")]
    }
    /// In some runs this room has no place for a red packet.
    private var crowdedRoom: String { scenario.id("crowded") }
    private static let poolsPerRoom = 16
    private static let gifts: [(id: String, priceFen: Fen, share: Fen)] = [
        ("rose", 1, 5_000), ("star", 3, 3_333),
    ]

    private static func room(_ id: String) -> RoomID {
        guard let room = RoomID(id.utf8) else { preconditionFailure("not a room: \(id)") }
        return room
    }

    private static func user(_ id: String) -> RoomUser {
        guard let user = RoomUser(Array(id.utf8)) else { preconditionFailure("not a user: \(id)") }
        return user
    }

    /// Fills the catalogue and opens the rooms. For a while, the first room bans a user, and the last
    /// one is closed.
    func prepareRooms() {
        for gift in Self.gifts {
            insist(["gift.set", gift.id, "price", "\(gift.priceFen)", "share", "\(gift.share)"])
        }
        for (index, room) in rooms.enumerated() {
            func edit(_ edit: RoomEdit, afterMs: UInt64) {
                later(ms: afterMs) { [unowned self] in
                    driver.world.rooms?.insist(.edit(Self.room(room.id), edit, by: nil)) { _ in }
                }
            }
            let open = RoomEdit.open(
                host: Self.user(room.host), title: "t", cover: "",
                walletRegion: scenario.walletRegion(ofUser: room.host))
            let atMs = 3_000 + driver.below(4_000)
            edit(open, afterMs: 0)
            if index == 0 {
                edit(.ban(Self.user("3"), seconds: 3), afterMs: atMs)
            } else {
                edit(.close(), afterMs: atMs)
                edit(open, afterMs: atMs + 2_000)
            }
        }
        guard driver.below(3) == 0 else { return }
        for name in (0..<Self.poolsPerRoom).map({ scenario.id("filler-\($0)") }) {
            insist(["RAIN.CREATE", name, "AMOUNT", "1", "COUNT", "1"]) { [unowned self] _ in
                let attach = RoomCall.attach(Self.room(crowdedRoom), PoolName(.rain, name))
                driver.world.rooms?.insist(attach) { _ in }
            }
        }
    }

    // MARK: Gifts

    /// Sends up to three gifts to one room, so that its events must merge them.
    func sendGift() {
        let room = pick(rooms)
        let platform = Self.room(room.id).region.map { "platform@\($0):gifts" } ?? Self.giftWallet
        if !wallets.contains(platform) { wallets.append(platform) }
        for _ in 0...driver.below(3) {
            // The count identifies the gift in the store.
            let (user, gift, count) = (pick(Self.users), pick(Self.gifts), Fen(nextSerial()))
            let (giver, fen, key) = (
                scenario.wallet(ofUser: user), count * gift.priceFen, "gift-\(count)"
            )
            let hostFen = fen * gift.share / 10_000
            let moves: [WalletRequest.Move] = [
                .init(from: giver, to: scenario.wallet(ofUser: room.host), fen: hostFen),
                .init(from: giver, to: platform, fen: fen - hostFen),
            ]
            let request = record(
                WalletRequest(forgettable: key, first: ["sent"], moves: moves) {
                    $0.gifts.filter { $0.number("count") == count }.map { $0.number("sent_at") }
                })
            request.inspect = { [unowned self] in checkBalance($0[1], of: giver) }
            let region = scenario.walletRegion(ofUser: user)
            let words = ["gift.send", room.id, user, gift.id, "\(count)", key]
            let isViewer = driver.below(2) == 0
            let call =
                isViewer
                ? DomainCall("gift.send \(key) of viewer \(user)") {
                    try GiftSend(
                        room: Self.room(room.id), viewer: Self.user(user), walletRegion: region,
                        gift: Array(gift.id.utf8), count: UInt64(count), key: Array(key.utf8))
                }
                : DomainCall(words + scenario.walletOption(ofUser: user), driver.world)
            later(ms: driver.below(300)) { [unowned self] in
                submit(call, request, finalErrors: isViewer ? [.noGift, .noPermission] : [.noGift])
            }
        }
    }

    // MARK: Red packets

    /// A viewer sends a red packet. The others grab it if it was sent.
    func sendRedPacket() {
        // The amount identifies the red packet in the store, whichever id it has got.
        let (user, fen) = (pick(Self.users), nextAmount())
        let room = pick(rooms.map(\.id) + [crowdedRoom])
        let (key, packets) = ("packet-\(fen)", min(fen, 2 + Int64(driver.below(4))))
        let request = record(
            WalletRequest("\(key) of viewer \(user)", first: [], repeated: ["sent"]) {
                $0.redPackets.count { $0.definition.amountFen == fen }
            })
        // This error reports a red packet that was created and is closed.
        request.repeatErrors = [.exists]
        let suffix = Self.room(room).region.map { "@\($0)" } ?? ""
        let name = redPacketID(user, key).description + suffix
        wallets.append("escrow:\(name)")
        request.subjects = [.rain(name), .room(room)]
        let call = DomainCall("rain.send \(request.label)") { [unowned self] in
            try RainSend(
                id: redPacketID(user, key), room: Self.room(room), viewer: Self.user(user),
                walletRegion: scenario.walletRegion(ofUser: user),
                fen: fen, packets: packets,
                waitMs: redPacketRates.take(
                    Self.user(user).key, nowMs: Int64(driver.nowNs / 1_000_000))
            ) { draft in
                .success(
                    driver.world.definition(of: draft, seed: Bits256(driver.below(.max), 1, 2, 3)))
            }
        }
        submit(call, request, finalErrors: [.insufficient, .noPermission, .exists]) {
            [unowned self] reply in
            guard request.isAcknowledged else { return }
            guard let id = reply["id"].text else { return checkReturned(name, room) }
            expectAnnouncement(of: id, in: room)
            grabAndClose(id)
        }
    }

    private func redPacketID(_ user: String, _ key: String) -> Text64 {
        let salt = driver.world.walletDefect == .redPacketPaidTwice ? driver.below(.max) : 0
        return RainSend.id(viewer: Self.user(user), key: Array(key.utf8)) { input in
            let hash = input.withUnsafeBytes { Hash64.bytes($0, salt: salt) }
            return (0..<16).map { UInt8(truncatingIfNeeded: Hash64.keyed($0, salt: hash)) }
        }
    }

    private func expectAnnouncement(of rain: String, in room: String) {
        expect("the announcement of \(rain) in \(room)", about: [.rain(rain), .room(room)]) {
            store in
            let events = store.roomEvents.filter { $0.text("room") == room }
            return min(
                1, events.count { $0.text("data").split(separator: "\"").contains(rain[...]) })
        }
    }

    /// A red packet that is not announced must be closed, or its money would stay for a day.
    private func checkReturned(_ rain: String, _ room: String) {
        insist(["RAIN.INFO", rain], finalErrors: [.noRain]) { [unowned self] info in
            if info["state"] == .text("open") { expectAnnouncement(of: rain, in: room) }
        }
    }
}
