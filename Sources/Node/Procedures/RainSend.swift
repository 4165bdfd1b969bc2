import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools
import Quantities
import RoomTypes
import Rooms

/// A viewer's `rain.send`: creates a red packet from the viewer's wallet, and announces it in a room.
///
/// The rain's id follows from the viewer and the key. A retry therefore finds the rain of its first
/// attempt, and repeats the steps without paying again.
public struct RainSend: Procedure {
    private enum State {
        case lookingUp
        case checkingBan
        case creating
        case attaching
        /// The room has no place for the rain, so its money must go back.
        case closing
    }

    /// How often one viewer may send a new red packet.
    public static let rate = RateLimit(perSecond: 1, burst: 1)
    private static let lifeMs: Int64 = 24 * 3_600_000
    private static let actor: Text64 = "viewer"
    private static let returned = CoreAnswer.error(
        .exists,
        "this red packet is closed and its money goes back; the room may have no place for it")

    private var state = State.lookingUp
    /// The reply to the look for an earlier attempt's rain.
    private var earlier = CoreAnswer.ok
    private let definition: PoolDefinition
    private let room: RoomID
    private let viewer: RoomUser
    private let waitMs: Int64
    private let deadline: CallDeadline

    /// - Parameters:
    ///   - id: from `RainSend.id`. The room's region is added to it.
    ///   - waitMs: how long the viewer must still wait under `rate`. A retry need not wait.
    ///   - define: checks the draft, and draws its seed.
    public init(
        id: Text64, room: RoomID, viewer: RoomUser, walletRegion: HomeRegion? = nil, fen: Fen,
        packets: Int64, isForSubscribers: Bool = false, waitMs: Int64,
        deadline: CallDeadline = CallDeadline(),
        define: (PoolDraft) -> Result<PoolDefinition, ArgumentError>
    ) throws(ArgumentError) {
        let name = room.region.map { Text64("\(id)@\($0)") } ?? id
        var draft = PoolDraft(rain: name, kind: .luck, amountFen: fen, packets: packets)
        draft.terms.closesMs = RelativeTime.encoded(.after(ms: Self.lifeMs))
        draft.maker = .viewer
        if isForSubscribers { draft.eligibility.room = room.name }
        draft.funder = viewer.wallet(in: walletRegion)
        guard draft.funder != nil else { throw ArgumentError(WalletName.regionalRule) }
        definition = try define(draft).get()
        self.room = room
        self.viewer = viewer
        self.waitMs = waitMs
        self.deadline = deadline
    }

    /// The id of a viewer's red packet.
    ///
    /// - Parameter digest: SHA-256 in the server, so that no other viewer can choose a key that gives
    ///   the same id.
    public static func id(viewer: RoomUser, key: [UInt8], digest: ([UInt8]) -> [UInt8]) -> Text64 {
        let bytes = digest([UInt8(viewer.bytes.count)] + viewer.bytes + key).prefix(16)
        return Text64(MoneyCall.rainPrefix + bytes.map { sortableID((UInt64($0), 2)) }.joined())
    }

    public func start() -> ProcedureStep { ask(.poolInfo, nil) }

    public mutating func resume(with answer: CoreAnswer) -> ProcedureStep {
        switch state {
        case .lookingUp: lookedUp(answer)
        case .checkingBan: checkedBan(answer)
        case .creating: created(answer)
        case .attaching: attached(answer)
        case .closing: .reply(answer == .ok ? Self.returned : Self.unannounced(answer))
        }
    }

    private mutating func lookedUp(_ answer: CoreAnswer) -> ProcedureStep {
        if case .body(.map(let fields)) = answer {
            let isClosed = ["closing", "closed"].contains {
                fields.contains(.init("state", .text($0)))
            }
            if isClosed, fields.contains(.init("granted", .integer(0))) {
                return .reply(Self.returned)
            }
        } else if waitMs > 0 {
            return .reply(
                .error(.throttled, "you may send one red packet a second; wait \(waitMs) ms"))
        }
        state = .checkingBan
        earlier = answer
        return .send(
            GiftCommand.host.declared, ["room": Array(room.name.utf8), "viewer": viewer.bytes])
    }

    private mutating func checkedBan(_ answer: CoreAnswer) -> ProcedureStep {
        if case .error(.noPermission, _) = answer { return .reply(outcome(underBan: answer)) }
        guard case .body = answer else { return .reply(answer.ofRead) }
        state = .creating
        return ask(.poolCreate, .definition(definition, actor: Self.actor))
    }

    /// A banned viewer learns of a red packet that is paid, but creates and announces none: the key
    /// may be that of a red packet in another room.
    private func outcome(underBan ban: CoreAnswer) -> CoreAnswer {
        switch earlier {
        case .body(.map(let fields)):
            let hasAmount = fields.contains(.init("amount", .integer(definition.amountFen)))
            let hasCount = fields.contains(.init("count", .integer(definition.units)))
            return hasAmount && hasCount ? sent : ban
        case .error(.tryAgain, _), .error(.unknown, _), .error(.throttled, _): return earlier.ofRead
        default: return ban
        }
    }

    private mutating func created(_ answer: CoreAnswer) -> ProcedureStep {
        if case .error(.exists, _) = answer {
            return .reply(
                .error(.mismatch, "this key was used with another amount or count; use a new one"))
        }
        guard answer == .ok else { return .reply(answer) }
        state = .attaching
        return .room(.attach(room, PoolName(.rain, definition.name.description)))
    }

    private mutating func attached(_ answer: CoreAnswer) -> ProcedureStep {
        if case .error(.full, _) = answer {
            state = .closing
            return ask(.poolClose, .actor(Self.actor))
        }
        guard answer == .ok else { return .reply(Self.unannounced(answer)) }
        return .reply(sent)
    }

    private var sent: CoreAnswer {
        let id = Value.text(definition.name.description)
        return .body(.map([.init("outcome", .text("sent")), .init("id", id)]))
    }

    /// Once the viewer has paid, an error must not say that nothing was applied.
    private static func unannounced(_ answer: CoreAnswer) -> CoreAnswer {
        guard case .error(_, let text) = answer else { return answer }
        return .error(.unknown, "the red packet is paid for but not announced (\(text)); retry")
    }

    private func ask(_ operation: Operation, _ payload: Payload?) -> ProcedureStep {
        let pool = PoolKey.of(.rain, definition.name)
        var request = Request(ticket: .unassigned, operation: operation, pool: pool)
        if operation == .poolCreate {
            request.requestHash = RepeatedCreation.knownRetry
            request.deadline = deadline
        }
        return .pools(request, payload)
    }
}
