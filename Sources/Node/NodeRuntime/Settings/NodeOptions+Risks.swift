import EdgeMachine
import EdgeServer
import Rooms
import Wallets

extension NodeOptions {
    /// What can happen because a strict rule is off, each with the state of its rule.
    private var risks: [(isOn: Bool, text: String)] {
        [
            (isStrict, "a wallet with a debt can go on spending"),
            (isStrict, "one member of staff can move any amount alone"),
            (isStrict, "ORDER.REFUND can record a refund that the payer does not get"),
            (isStrict, "any viewer can list a room's members"),
            (payments.isStrict, "a callback with an unknown status is credited"),
            (wallets.selfPayments.isOn, "an order can pay its own buyer"),
            (hasStrictRevocations, "a revoked token can spend in an isolated region"),
            (rooms.isStrict, "chat can be blank or hold control characters"),
            (isCronStrict, "a timer with a numbered weekday can fire on the wrong day"),
        ]
    }

    /// The one warning of a start without `--strict`; empty with it.
    func strictWarnings() -> [String] {
        guard !isStrict else { return [] }
        let open = risks.filter { !$0.isOn }.map(\.text).joined(separator: "; ")
        return ["DOWNPOUR_STRICT is off, so: \(open)"]
    }
}
