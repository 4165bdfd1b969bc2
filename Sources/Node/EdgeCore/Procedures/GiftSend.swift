import EdgeMachine
import EdgeTypes
import RoomTypes
import Rooms
import Wallets

/// `GIFT.SEND`, and a viewer's `gift.send`: asks the room's shard for the host, and then the giver's
/// shard to pay.
public struct GiftSend: Procedure {
    private enum State {
        case findingHost
        case paying
    }

    private var state = State.findingHost
    /// The arguments of both steps, by name.
    private var given: [String: [UInt8]] = [:]

    private var isBanned: @Sendable ([UInt8]) -> Bool = { _ in false }

    /// A back end's command. It is not subject to the room's bans.
    public init(_ arguments: CommandArguments) throws(ArgumentError) {
        guard let giver = arguments["user"]?.withUnsafeBytes({ WalletName(.user, id: $0) }) else {
            throw ArgumentError(UserName.rule)
        }
        for name in ["room", "gift", "count", "request", "price"] { given[name] = arguments[name] }
        given["actor"] = arguments.actor.bytes
        guard let wallet = giver.at(arguments.region("wallet_region")) else {
            throw ArgumentError(WalletName.regionalRule)
        }
        given["wallet"] = Array(wallet.description.utf8)
    }

    /// A viewer's call. A viewer who is banned from the room is rejected.
    ///
    /// - Parameter priceFen: the price that the viewer saw; 0 if the call does not say.
    public init(
        room: RoomID, viewer: RoomUser, walletRegion: HomeRegion? = nil, gift: [UInt8],
        count: UInt64, key: [UInt8], priceFen: UInt64 = 0
    ) {
        given = [
            "room": Array(room.name.utf8), "viewer": viewer.bytes,
            "wallet": WalletName.text(user: viewer.bytes, in: walletRegion), "gift": gift,
            "count": Array(String(count).utf8), "request": key, "actor": Array("viewer".utf8),
        ]
        if priceFen > 0 { given["price"] = Array(String(priceFen).utf8) }
    }

    /// The same gift, for which a room counts as closed if this says that its host is banned.
    public func withheld(from isBanned: @escaping @Sendable ([UInt8]) -> Bool) -> Self {
        var gift = self
        gift.isBanned = isBanned
        return gift
    }

    public func start() -> ProcedureStep { .send(GiftCommand.host.declared, given) }

    public mutating func resume(with answer: CoreAnswer) -> ProcedureStep {
        switch state {
        case .findingHost:
            guard case .body(let live) = answer else { return .reply(answer.ofRead) }
            if case .array(let fields) = live, case .text(let host)? = fields.first,
                case .integer(let openedMs)? = fields.last, !isBanned(Array(host.utf8))
            {
                (given["host"], given["opened"]) = (Array(host.utf8), Array(String(openedMs).utf8))
                if case .text(let region) = fields[1] { given["host_region"] = Array(region.utf8) }
            }
            // The giver's shard is asked even if the room is closed, because this may be a retry.
            state = .paying
            return .send(WalletCommand.giftPay.declared, given)
        case .paying: return .reply(answer)
        }
    }
}
