import EdgeMachine
import EdgeMemory
import EdgeTypes
import RoomTypes
import Wallets

/// Something whose state is spread over several records or shards, so that a loss can damage it.
enum WalletSubject: Equatable {
    case order(String)
    case rain(String)
    case sku(String)
    case hold(String)
    case room(String)
    case trade(String)

    /// The subject that a command names in its first argument; nil if it names none.
    init?(_ call: DomainCall) {
        let words = call.text.split(separator: " ", maxSplits: 2).map(String.init)
        guard words.count > 1 else { return nil }
        switch words[0] {
        case "wallet.capture", "wallet.void": self = .hold(words[1])
        case "payment.check", "payment.info": self = .trade(words[1])
        case let name where name.hasPrefix("ORDER."): self = .order(words[1])
        case let name where name.hasPrefix("RAIN."): self = .rain(words[1])
        case let name where name.hasPrefix("STOCK."): self = .sku(words[1])
        default: return nil
        }
    }

    /// True if a lost entry was about it.
    func isDamaged(by lost: LossLedger) -> Bool {
        guard lost.lastNs != nil else { return false }
        func isInLostRecord(of domain: DomainID = GrantPayee.domain, _ bytes: [UInt8]) -> Bool {
            lost.lastNs(of: domain, containing: bytes) != nil
        }
        var fields = FieldWriter()
        switch self {
        case .order(let order):
            fields.put(bits: OrderID(text: order)?.rawValue ?? 0)
            return lost.has(.order(order)) || isInLostRecord(fields.bytes)
                || isInLostRecord(Array(order.utf8))
        case .rain(let name):
            let escrow = WalletName(escrowOf: Text64(name))
            fields.put(bits: escrow.high)
            fields.put(bits: escrow.low)
            return lost.has(.pool(.of(.rain, Text64(name))))
                || isInLostRecord(escrow.long ?? fields.bytes)
        case .sku(let name): return lost.has(.agreement(.of(.stock, Text64(name))))
        case .hold(let hold):
            let steps = lost.effects { store in
                store.holds.first { $0.text("hold") == hold }
                    .map { $0.text("state") == "held" ? 1 : 2 } ?? 0
            }
            return steps > 0
        case .trade(let id): return isInLostRecord(Array(id.utf8))
        case .room(let name):
            return isInLostRecord(Array(name.utf8))
                || isInLostRecord(of: GiftNote.domain, Array(name.utf8))
        }
    }
}

extension LossLedger {
    /// True if a loss has changed a wallet's money, or has come while some was on its way there.
    func concerns(wallet: String) -> Bool {
        func amounts(_ store: StoredWallets) -> (balance: Fen, held: Fen, posted: Fen) {
            let row = store.wallets.first { $0.text("wallet") == wallet }
            return (
                row?.number("balance") ?? 0, row?.number("held") ?? 0, store.postedFen[wallet] ?? 0
            )
        }
        return wallets.contains {
            let (before, after) = (amounts($0.before), amounts($0.after))
            return before != after || after.balance + after.held != after.posted
        }
    }
}
