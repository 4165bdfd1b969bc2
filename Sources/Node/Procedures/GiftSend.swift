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

    private var state = State.sharingRead
    private var payment: GiftPayment
    private var viewer: RoomUser?
    private var intendedHost: RoomUser?

    private var isBanned: @Sendable ([UInt8]) -> Bool = { _ in false }

    /// A back end's command, with checked arguments. It is not subject to the room's bans.
    public init(_ given: CommandArguments) throws(ArgumentError) {
        guard let user = given.read(at: 1, { WalletName(.user, id: $0) }) else {
            throw ArgumentError(UserName.rule)
        }
        guard let giver = user.at(given.read(at: 5, { HomeRegion($0) })) else {
            throw ArgumentError(WalletName.regionalRule)
        }
        guard let room = given.read(at: 0, { RoomID($0) }) else {
            throw ArgumentError("a gift needs a room")
        }
        payment = GiftPayment(
            giver: giver, room: room, gift: given.name(at: 2), count: given.number(at: 3) ?? 0,
            request: given.bytes(at: 4), actor: given.actor)
        if given.read(at: 6, { $0.count }) != nil { payment.price = given.bytes(at: 6) }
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
    ) throws(ArgumentError) {
        guard let giver = viewer.wallet(in: walletRegion) else {
            throw ArgumentError(WalletName.regionalRule)
        }
        // The shard rejects an empty id as it would a long one.
        payment = GiftPayment(
            giver: giver, room: room, gift: Text64(gift) ?? Text64(), count: count,
            request: key[...], actor: GiftPayment.viewer)
        if priceFen > 0 { payment.price = ArraySlice(String(priceFen).utf8) }
        payment.deadline = deadline
        (self.viewer, intendedHost) = (viewer, host)
    }

    /// The same gift, for which a room counts as closed if this says that its host is banned.
    public func withheld(from isBanned: @escaping @Sendable ([UInt8]) -> Bool) -> Self {
        var gift = self
        gift.isBanned = isBanned
        return gift
    }

    public func start() -> ProcedureStep { .room(.query(payment.room, .host(viewer: viewer))) }

    public mutating func resume(with answer: CoreAnswer) -> ProcedureStep {
        switch (state, answer) {
        case (.paying, _): return .reply(answer)
        case (.lookingUp(let ban), _): return .reply(Self.outcome(ofLookUp: answer, ban: ban))
        case (_, .error(.noPermission, _)):
            state = .lookingUp(ban: answer)
            payment.deadline = CallDeadline()
            return pay
        case (.sharingRead, .error(.tryAgain, _)):
            state = .findingHost
            var given = ["room": Array(payment.room.name.utf8)]
            given["viewer"] = viewer?.bytes
            return .send(GiftCommand.host.declared, given)
        case (_, .body(let live)):
            if let host = GiftHost(live), !isBanned(host.user.bytes),
                intendedHost ?? host.user == host.user
            {
                payment.host = host
            }
            // The giver's shard is asked even if the room is closed, because this may be a retry.
            state = .paying
            return pay
        case (.sharingRead, _), (.findingHost, _): return .reply(answer.ofRead)
        }
    }

    private var pay: ProcedureStep { .command(WalletCommand.giftPay.declared, payment.arguments) }

    /// The ban is reported only once it is known that this gift was not paid.
    private static func outcome(ofLookUp answer: CoreAnswer, ban: CoreAnswer) -> CoreAnswer {
        switch answer {
        case .body(.array(let fields)) where fields.first == Value.text("repeat"): return answer
        case .error(.tryAgain, _), .error(.unknown, _), .error(.throttled, _): return answer.ofRead
        default: return ban
        }
    }
}
