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

    /// The arguments of both steps.
    private struct Given {
        var room, gift, count, request, price, actor, wallet, viewer: [UInt8]?
        /// From the room's shard.
        var host, opened, hostRegion: [UInt8]?

        func value(_ name: String) -> [UInt8]? {
            switch name {
            case "room": room
            case "gift": gift
            case "count": count
            case "request": request
            case "price": price
            case "actor": actor
            case "wallet": wallet
            case "viewer": viewer
            case "host": host
            case "opened": opened
            case "host_region": hostRegion
            default: nil
            }
        }
    }

    private var state = State.findingHost
    private var given: Given
    private var intendedHost: [UInt8]?

    private var isBanned: @Sendable ([UInt8]) -> Bool = { _ in false }

    /// A back end's command. It is not subject to the room's bans.
    public init(_ arguments: CommandArguments) throws(ArgumentError) {
        guard let giver = arguments["user"]?.withUnsafeBytes({ WalletName(.user, id: $0) }) else {
            throw ArgumentError(UserName.rule)
        }
        guard let wallet = giver.at(arguments.region("wallet_region")) else {
            throw ArgumentError(WalletName.regionalRule)
        }
        given = Given(
            room: arguments["room"], gift: arguments["gift"], count: arguments["count"],
            request: arguments["request"], price: arguments["price"], actor: arguments.actor.bytes,
            wallet: Array(wallet.description.utf8))
    }

    /// A viewer's call. A viewer who is banned from the room is rejected.
    ///
    /// - Parameters:
    ///   - priceFen: the price that the viewer saw; 0 if the call does not say.
    ///   - host: the host that the viewer saw. Under another host, the room counts as closed.
    public init(
        room: RoomID, viewer: RoomUser, walletRegion: HomeRegion? = nil, gift: [UInt8],
        count: UInt64, key: [UInt8], priceFen: UInt64 = 0, host: RoomUser? = nil
    ) {
        intendedHost = host?.bytes
        given = Given(
            room: Array(room.name.utf8), gift: gift, count: Array(String(count).utf8), request: key,
            price: priceFen > 0 ? Array(String(priceFen).utf8) : nil, actor: Array("viewer".utf8),
            wallet: WalletName.text(user: viewer.bytes, in: walletRegion), viewer: viewer.bytes)
    }

    /// The same gift, for which a room counts as closed if this says that its host is banned.
    public func withheld(from isBanned: @escaping @Sendable ([UInt8]) -> Bool) -> Self {
        var gift = self
        gift.isBanned = isBanned
        return gift
    }

    public func start() -> ProcedureStep { .send(GiftCommand.host.declared, value: given.value) }

    public mutating func resume(with answer: CoreAnswer) -> ProcedureStep {
        switch state {
        case .findingHost:
            guard case .body(let live) = answer else { return .reply(answer.ofRead) }
            if case .array(let fields) = live, case .text(let host)? = fields.first,
                case .integer(let openedMs)? = fields.last, !isBanned(Array(host.utf8)),
                intendedHost?.elementsEqual(host.utf8) != false
            {
                (given.host, given.opened) = (Array(host.utf8), Array(String(openedMs).utf8))
                if case .text(let region) = fields[1] { given.hostRegion = Array(region.utf8) }
            }
            // The giver's shard is asked even if the room is closed, because this may be a retry.
            state = .paying
            return .send(WalletCommand.giftPay.declared, value: given.value)
        case .paying: return .reply(answer)
        }
    }
}
