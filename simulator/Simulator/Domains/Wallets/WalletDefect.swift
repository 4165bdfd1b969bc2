import EdgeMachine
import RoomTypes
import Rooms
import Wallets

/// A bug in the machines of wallets or rooms, or in the cashier, that the oracle of wallets must find.
public enum WalletDefect: CaseIterable, Sendable {
    case lostCredit
    case doubledCredit
    /// A busy core counts a record as heard once it has sent it, and so never sends it again.
    case heardWhenSent
    case lostGift
    case doubledGift
    /// A rain's packets are granted, and their money goes back to the funder.
    case unpaidGrant
    /// An order is paid, and its hold is voided.
    case unpaidOrder
    /// Request ids leave memory before their retention is over.
    case forgottenRequest
    /// The store finds no request id that has left memory.
    case unstoredRequest
    /// Each attempt of a viewer's red packet gets another id.
    case redPacketPaidTwice
    /// A repair is acknowledged, and corrects nothing.
    case ignoredRepair
    /// The nodes' queues do not know the provider's limits.
    case unpacedPayouts
    /// After a 429, every call about that payout counts as one without a reply.
    case throttleAsSilence
    /// A payout fails because the merchant's account is empty.
    case unfundedPayoutFails
    /// A replacement overlooks that the old rain has granted a packet.
    case replacedAfterGrant
    /// `ORDER.PAY` and `ORDER.REFUND` reach the pools without the cashier's check.
    case uncheckedOrders
    /// The event `order.refunded` has half of the amount.
    case scaledRefunds

    /// The type of the record that carries credits to another shard.
    private static let credits: UInt8 = 3

    func wrap(_ domain: Domain, _ settings: WalletSettings) -> Domain {
        func wallets(_ defect: FaultyMachine<WalletMachine>.Defect) -> Domain {
            guard domain.holdsMoney else { return domain }
            return domain.with {
                FaultyMachine(
                    inner: WalletMachine(settings, hasStore: true), defect: defect)
            }
        }
        func rooms(_ defect: FaultyMachine<Rooms.RoomMachine>.Defect) -> Domain {
            guard domain.id == GiftNote.domain else { return domain }
            return domain.with { FaultyMachine(inner: Rooms.RoomMachine(), defect: defect) }
        }
        func forgetful() -> Domain {
            var settings = settings
            settings.retentionMs = 0
            return domain.holdsMoney ? .wallets(settings, hasStore: true) : domain
        }
        return switch self {
        case .lostCredit: wallets(.lostMessages(type: Self.credits))
        case .doubledCredit: wallets(.doubledMessages(type: Self.credits))
        case .lostGift: rooms(.lostMessages(type: GiftNote.recordType))
        case .doubledGift: rooms(.doubledMessages(type: GiftNote.recordType))
        case .unpaidGrant: wallets(.missedGrants)
        case .unpaidOrder: wallets(.missedOrders)
        case .ignoredRepair: wallets(.ignoredCommand(verb: WalletCommand.repair.rawValue))
        case .forgottenRequest: forgetful()
        case .redPacketPaidTwice, .unpacedPayouts, .throttleAsSilence, .unfundedPayoutFails: domain
        case .replacedAfterGrant, .uncheckedOrders, .scaledRefunds, .unstoredRequest: domain
        case .heardWhenSent: domain
        }
    }
}
