import EdgeMachine
import EdgeTypes
import RoomTypes
import Rooms
import Wallets

/// `GIFT.SEND`, and a viewer's `gift.send`: asks the room's shard for the host, and then the giver's
/// shard to pay.
public struct GiftSend: Procedure {
    private enum State {
        /// The gift shares a read of the room with others.
        case sharingRead
        /// That read has failed, as it does while the room's home moves, so the gift asks alone.
        case findingHost
        case paying
        /// The viewer is banned, but may have paid before. Without a host, nothing is paid now.
        case lookingUp(ban: CoreAnswer)
    }

    /// The arguments of both steps.
    private struct Given {
        var room, gift, count, request, price, actor, wallet, viewer, deadline: [UInt8]?
        /// From the room's shard.
        var host, opened, hostRegion, crowded: [UInt8]?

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
            case "deadline": deadline
            case "host": host
            case "opened": opened
            case "host_region": hostRegion
            case "crowded": crowded
            default: nil
            }
        }
    }

    private var state = State.sharingRead
    private let room: RoomID
    private var viewer: RoomUser?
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
        guard let room = arguments["room"].flatMap({ RoomID($0) }) else {
            throw ArgumentError("a gift needs a room")
        }
        self.room = room
        given = Given(
            room: arguments["room"], gift: arguments["gift"], count: arguments["count"],
            request: arguments["request"], price: arguments["price"], actor: arguments.actor.bytes,
            wallet: Array(wallet.description.utf8))
    }

    /// A viewer's call. A viewer who is banned from the room is rejected, unless the call repeats a
    /// gift that is paid.
    ///
    /// - Parameters:
    ///   - priceFen: the price that the viewer saw; 0 if the call does not say.
    ///   - host: the host that the viewer saw. Under another host, the room counts as closed.
    public init(
        room: RoomID, viewer: RoomUser, walletRegion: HomeRegion? = nil, gift: [UInt8],
        count: UInt64, key: [UInt8], priceFen: UInt64 = 0, host: RoomUser? = nil,
        deadline: CallDeadline = CallDeadline()
    ) {
        (self.room, self.viewer, intendedHost) = (room, viewer, host?.bytes)
        given = Given(
            room: Array(room.name.utf8), gift: gift, count: Array(String(count).utf8), request: key,
            price: priceFen > 0 ? Array(String(priceFen).utf8) : nil, actor: Array("viewer".utf8),
            wallet: WalletName.text(user: viewer.bytes, in: walletRegion), viewer: viewer.bytes,
            deadline: deadline.ms > 0 ? Array(String(deadline.ms).utf8) : nil)
    }

    /// The same gift, for which a room counts as closed if this says that its host is banned.
    public func withheld(from isBanned: @escaping @Sendable ([UInt8]) -> Bool) -> Self {
        var gift = self
        gift.isBanned = isBanned
        return gift
    }

    public func start() -> ProcedureStep { .room(.query(room, .host(viewer: viewer))) }

    public mutating func resume(with answer: CoreAnswer) -> ProcedureStep {
        switch (state, answer) {
        case (.paying, _): return .reply(answer)
        case (.lookingUp(let ban), _): return .reply(Self.outcome(ofLookUp: answer, ban: ban))
        case (_, .error(.noPermission, _)):
            state = .lookingUp(ban: answer)
            given.deadline = nil
            return .send(WalletCommand.giftPay.declared, value: given.value)
        case (.sharingRead, .error(.tryAgain, _)):
            state = .findingHost
            return .send(GiftCommand.host.declared, value: given.value)
        case (_, .body(let live)):
            if case .array(let fields) = live { takeHost(fields[...]) }
            // The giver's shard is asked even if the room is closed, because this may be a retry.
            state = .paying
            return .send(WalletCommand.giftPay.declared, value: given.value)
        case (.sharingRead, _), (.findingHost, _): return .reply(answer.ofRead)
        }
    }

    /// The ban is reported only once it is known that this gift was not paid.
    private static func outcome(ofLookUp answer: CoreAnswer, ban: CoreAnswer) -> CoreAnswer {
        switch answer {
        case .body(.array(let fields)) where fields.first == Value.text("repeat"): return answer
        case .error(.tryAgain, _), .error(.unknown, _), .error(.throttled, _): return answer.ofRead
        default: return ban
        }
    }

    /// Reads a `GiftHost`.
    private mutating func takeHost(_ fields: ArraySlice<Value>) {
        var (fields, region) = (fields, [UInt8]?.none)
        guard case .text(let name)? = fields.popFirst() else { return }
        if case .text(let text)? = fields.first {
            (region, fields) = (Array(text.utf8), fields.dropFirst())
        }
        let host = Array(name.utf8)
        guard case .integer(let openedMs)? = fields.popFirst(), !isBanned(host),
            intendedHost ?? host == host
        else { return }
        (given.host, given.hostRegion, given.opened) = (host, region, Array(String(openedMs).utf8))
        if !fields.isEmpty { given.crowded = [UInt8(ascii: "1")] }
    }
}
