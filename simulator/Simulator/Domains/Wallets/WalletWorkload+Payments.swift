import EdgeTypes
import RoomTypes
import Rooms

/// The clients of providers' payments, transfers, holds and gifts.
extension WalletWorkload {
    private static let rooms = [(id: "gifts-a", host: "1"), (id: "gifts-b", host: "ann")]
    private static let gifts: [(id: String, priceFen: Fen, share: Fen)] = [
        ("rose", 1, 5_000), ("star", 3, 3_333),
    ]

    /// A provider reports a payment, often twice.
    func topUp(_ wallet: String) {
        let (payment, fen) = ("payment-\(nextSerial())", Fen(500 + driver.below(1_500)))
        let request = record(
            WalletRequest(
                "top-up \(payment)", first: ["taken"],
                moves: [.init(from: "external:\(Self.provider)", to: wallet, fen: fen)]
            ) { $0.credits("top_up").count { $0.memo == payment } })
        let words = ["payment.take", Self.provider, payment, "\(fen)", "wallet", wallet]
        insist(words, request)
        guard driver.below(2) == 0 else { return }
        later(ms: pick([0, 3, 4_000])) { [unowned self] in insist(words, request) }
    }

    private func payee(of payer: String) -> String {
        pick(
            (Self.users.map { "user:\($0)" } + [Self.hotWallet, Self.hotWallet]).filter {
                $0 != payer
            })
    }

    func transfer() {
        let (from, fen) = (anyPayer(), nextAmount())
        let (to, id) = (payee(of: from), "transfer-\(fen)")
        let request = record(
            WalletRequest(id, first: ["transferred"], moves: [.init(from: from, to: to, fen: fen)])
            {
                $0.credits("transfer").count { $0.memo == id }
            })
        request.inspect = { [unowned self] in checkBalance($0[1], of: from) }
        insist(["wallet.transfer", from, to, "\(fen)", id, "memo", id], request, mayGiveUp: true)
    }

    // MARK: Holds

    func hold() {
        let (from, fen, seconds) = (anyPayer(), nextAmount(), 1 + driver.below(3))
        let (to, id) = (payee(of: from), "hold-\(fen)")
        // The holds of orders have no expiry.
        let request = record(
            WalletRequest(id, first: ["held"]) {
                $0.holds.count { $0.number("fen") == fen && $0.number("expires_at") != 0 }
            })
        let words = ["wallet.hold", from, to, "\(fen)", id, "ttl", "\(seconds)"]
        insist(words, request, mayGiveUp: true) { [unowned self] reply in
            guard let hold = reply[1].text else { return }
            // The hold is captured, voided, both at once, or left to expire.
            let (choice, waitMs) = (driver.below(6), pick([0, 200, 1_000 * seconds - 10]))
            later(ms: waitMs) { [unowned self] in
                if choice <= 3 { capture(hold, .init(from: from, to: to, fen: fen)) }
                if choice == 3 || choice == 4 { void(hold) }
            }
        }
    }

    private func capture(_ hold: String, _ held: WalletRequest.Move) {
        var (words, move) = (["wallet.capture", hold], held)
        if driver.below(2) == 0 {
            move.fen = 1 + Fen(driver.below(UInt64(held.fen)))
            words.append("\(move.fen)")
        }
        var fee = WalletRequest.Move(from: held.from, to: Self.feeWallet, fen: 0)
        if driver.below(2) == 0 {
            let points = Fen(driver.below(10_001))
            fee.fen = move.fen * points / 10_000
            move.fen -= fee.fen
            words += ["fee", Self.feeWallet, "\(points)"]
        }
        let request = record(
            WalletRequest("the capture of \(hold)", first: ["captured"], moves: [move, fee]) {
                $0.holds.count { $0.text("hold") == hold && $0.text("state") == "captured" }
            })
        insist(words, request, mayGiveUp: true)
    }

    private func void(_ hold: String) {
        insist(["wallet.void", hold], mayGiveUp: true) { [unowned self] reply in
            let states = reply[0] == .text("captured") ? ["captured"] : ["voided", "expired"]
            expect("the end of \(hold) as \(states[0])") {
                $0.holds.count { $0.text("hold") == hold && states.contains($0.text("state")) }
            }
        }
    }

    /// Notes that a reply has reported something that the store must show exactly once.
    func expect(_ label: String, stored: @escaping (StoredWallets) -> Int) {
        let request = record(WalletRequest(label, first: ["OK"], stored: stored))
        request.delivered()
        request.replied(.value(.array([.text("OK")])))
    }

    // MARK: Gifts

    /// Fills the catalogue and opens the rooms. The last room is closed for a while.
    func prepareGifts() {
        for gift in Self.gifts {
            insist(["gift.set", gift.id, "price", "\(gift.priceFen)", "share", "\(gift.share)"])
        }
        for (index, room) in Self.rooms.enumerated() {
            guard let id = RoomID(room.id.utf8), let host = RoomUser(Array(room.host.utf8)) else {
                preconditionFailure("a room or its host has an invalid name")
            }
            func edit(_ edit: RoomEdit, afterMs: UInt64) {
                later(ms: afterMs) { [unowned self] in
                    driver.world.rooms?.insist(.edit(id, edit, by: nil)) { _ in }
                }
            }
            edit(.open(host: host, title: "t", cover: ""), afterMs: 0)
            guard index == Self.rooms.count - 1 else { continue }
            let closesMs = 3_000 + driver.below(4_000)
            edit(.close, afterMs: closesMs)
            edit(.open(host: host, title: "t", cover: ""), afterMs: closesMs + 2_000)
        }
    }

    /// Sends up to three gifts to one room, so that its events must merge them.
    func sendGift() {
        let room = pick(Self.rooms)
        for _ in 0...driver.below(3) {
            // The count identifies the gift in the store.
            let (user, gift, count) = (pick(Self.users), pick(Self.gifts), Fen(nextSerial()))
            let (giver, fen) = ("user:\(user)", count * gift.priceFen)
            let hostFen = fen * gift.share / 10_000
            let moves: [WalletRequest.Move] = [
                .init(from: giver, to: "user:\(room.host)", fen: hostFen),
                .init(from: giver, to: Self.giftWallet, fen: fen - hostFen),
            ]
            let request = record(
                WalletRequest("gift-\(count)", first: ["sent"], moves: moves) {
                    $0.gifts.count { $0.number("count") == count }
                })
            request.inspect = { [unowned self] in checkBalance($0[1], of: giver) }
            let words = ["gift.pay", giver, room.id, gift.id, request.label, "\(count)"]
            later(ms: driver.below(300)) { [unowned self] in pay(words, in: room.id, request) }
        }
    }

    /// Takes the two steps of `GIFT.SEND`, as a listener does. A retry takes both again.
    private func pay(_ words: [String], in room: String, _ request: WalletRequest) {
        insist(["gift.host", room], mayGiveUp: true) { [unowned self] live in
            let host = live[0].text.map { ["host", $0, "opened", "\(live[1].number ?? 0)"] } ?? []
            attempt(
                words + host, request, finalErrors: [.noGift],
                retry: { [unowned self] in pay(words, in: room, request) }, done: { _ in })
        }
    }
}
