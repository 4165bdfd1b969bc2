import EdgeTypes
import Procedures

/// The clients of providers' payments, transfers and holds.
extension WalletWorkload {
    /// A provider reports a payment, often twice.
    func topUp(_ wallet: String) {
        let (payment, fen) = ("payment-\(nextSerial())", Fen(500 + driver.below(1_500)))
        let request = record(
            WalletRequest(
                "top-up \(payment)", first: ["credited"],
                moves: [.init(from: "external:\(Self.provider)", to: wallet, fen: fen)]
            ) { $0.credits("top_up").count { $0.memo == payment } })
        guard let name = WalletName(wallet) else { preconditionFailure("not a wallet: \(wallet)") }
        let call = callback(payment, fen, for: .topUp(name))
        insist(call, request)
        guard driver.below(2) == 0 else { return }
        later(ms: pick([0, 3, 4_000])) { [unowned self] in submit(call, request) }
    }

    func callback(_ payment: String, _ fen: Fen, for purpose: PaymentTake.Purpose) -> DomainCall {
        DomainCall("callback \(payment) of \(fen) fen for \(purpose)") {
            PaymentTake(
                provider: Text64(Self.provider), payment: Text64(payment), fen: fen, for: purpose)
        }
    }

    private func payee(of payer: String) -> String {
        pick(
            (userWallets + [Self.hotWallet, Self.hotWallet].map(scenario.wallet(_:))).filter {
                $0 != payer
            })
    }

    func transfer() {
        let (from, fen) = (anyPayer(), nextAmount())
        let (to, id) = (payee(of: from), "transfer-\(fen)")
        let request = record(
            WalletRequest(
                forgettable: id, first: ["transferred"],
                moves: [.init(from: from, to: to, fen: fen)]
            ) {
                $0.credits("transfer").filter { $0.memo == id }.map(\.timeMs)
            })
        request.inspect = { [unowned self] reply in
            checkBalance(reply[1], of: from)
            if reply[0] == .text("transferred") { driver.books?.paid(by: from) }
        }
        let details = fen % 2 == 0 ? ["details", "yes"] : []
        submit(["wallet.transfer", from, to, "\(fen)", id, "memo", id] + details, request) {
            [unowned self] reply in
            if reply[0] == .text("insufficient") || !driver.isBusy { return }
            // These need the store or other regions, which a local show may be cut off from.
            if scenario.regionalNames == .local { return }
            if fen % 4 == 0 { reverse(request: id, from: from, to: to, fen: fen) }
            if fen % 8 == 1 { freeze() }
            if fen % 2 == 1 { claim(fen) }
        }
    }

    // MARK: Holds

    func hold() {
        let (from, fen, seconds) = (anyPayer(), nextAmount(), 1 + driver.below(3))
        let (to, id) = (payee(of: from), "hold-\(fen)")
        // The holds of orders have no expiry.
        let request = record(
            WalletRequest(forgettable: id, first: ["held"], repeated: ["repeat", "ended"]) {
                $0.holds.filter { $0.number("fen") == fen && $0.number("expires_at") != 0 }
                    .map { $0.number("created_at") }
            })
        let words = ["wallet.hold", from, to, "\(fen)", id, "ttl", "\(seconds)"]
        submit(words, request) { [unowned self] reply in
            guard let hold = reply[1].text else { return }
            // The hold is captured, voided, both at once, or left to expire.
            let (choice, waitMs) = (driver.below(6), pick([0, 200, 1_000 * seconds - 10]))
            later(ms: waitMs) { [unowned self] in
                if choice <= 3 { capture(hold, .init(from: from, to: to, fen: fen)) }
                if choice == 3 || choice == 4 { void(hold) }
            }
        }
    }

    private var errorsOfEndedHolds: [ErrorCode] {
        driver.world.scenario.mayForgetRequests ? [.noHold] : []
    }

    private func capture(_ hold: String, _ held: WalletRequest.Move) {
        var (words, move) = (["wallet.capture", hold], held)
        if driver.below(2) == 0 {
            move.fen = 1 + Fen(driver.below(UInt64(held.fen)))
            words.append("\(move.fen)")
        }
        var fee = WalletRequest.Move(from: held.from, to: scenario.wallet(Self.feeWallet), fen: 0)
        if driver.below(2) == 0 {
            let points = Fen(driver.below(10_001))
            fee.fen = move.fen * points / 10_000
            move.fen -= fee.fen
            words += ["fee", scenario.wallet(Self.feeWallet), "\(points)"]
        }
        let request = record(
            WalletRequest("the capture of \(hold)", first: ["captured"], moves: [move, fee]) {
                $0.holds.count { $0.text("hold") == hold && $0.text("state") == "captured" }
            })
        insist(words, request, finalErrors: errorsOfEndedHolds, mayGiveUp: true)
    }

    private func void(_ hold: String) {
        insist(["wallet.void", hold], finalErrors: errorsOfEndedHolds, mayGiveUp: true) {
            [unowned self] reply in
            guard reply != .null else { return }
            let states = reply[0] == .text("captured") ? ["captured"] : ["voided", "expired"]
            expect("the end of \(hold) as \(states[0])", about: [.hold(hold)]) {
                $0.holds.count { $0.text("hold") == hold && states.contains($0.text("state")) }
            }
        }
    }

    /// Notes that a reply has reported something that the store must show exactly once.
    func expect(
        _ label: String, about subjects: [WalletSubject], stored: @escaping (StoredWallets) -> Int
    ) {
        let request = record(WalletRequest(label, first: ["OK"], stored: stored))
        (request.subjects, request.isReport) = (subjects, true)
        request.delivered()
        request.replied(.value(.array([.text("OK")])))
    }
}
