import COpenSSL
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import NIOCore
import Quantities
import RoomTypes
import Rooms

/// A viewer's rpcs about money.
extension ServerLoop {
    /// A user's own red packets, counted on each event loop.
    static let rainRate = RateLimit(perSecond: 1, burst: 1)
    private static let rainLifeMs: Int64 = 24 * 3_600_000
    private static let returned = CoreAnswer.error(
        .exists,
        "this red packet is closed and its money goes back; the room may have no place for it")

    final func serve(_ call: MoneyCall, of user: RoomUser, to ticket: Ticket) {
        func run(_ name: String, _ given: NamedArguments) {
            let command = DomainCommands.named(name)
            self.run(command, given) { [self] in
                deliver($0.named(as: command.spec.reply), to: ticket)
            }
        }
        switch call {
        case .wallet: run("wallet.info", ["wallet": Array("user:".utf8) + user.bytes])
        case .catalogue: run("gift.list", [:])
        case .top(let room, let count):
            run("gift.top", ["room": Array(room.name.utf8), "count": Array(String(count).utf8)])
        case .sendGift(let room, let gift, let count, let key):
            let given: NamedArguments = [
                "room": Array(room.name.utf8), "user": user.bytes, "viewer": user.bytes,
                "gift": gift,
                "count": Array(String(count).utf8), "request": key,
            ]
            sendGift(given) { [self] in
                deliver($0.named(as: .array(["outcome", "balance"])), to: ticket)
            }
        case .sendRain(let room, let fen, let count, let key):
            var draft = PoolDraft(
                rain: Self.rainID(user, key), kind: .luck, amountFen: fen, packets: count)
            draft.terms.closesMs = RelativeTime.encoded(.after(ms: Self.rainLifeMs))
            draft.funder = user.bytes.withUnsafeBytes { WalletName(.user, id: $0) }
            let waitMs = rainBuckets.take(user.key, nowMs: nowMs)
            Task { [self, draft] in
                deliver(await sendRain(draft, to: room, by: user, waitMs: waitMs), to: ticket)
            }
        }
    }

    /// The same for a retry. No other user can choose a key that gives it.
    private static func rainID(_ user: RoomUser, _ key: [UInt8]) -> Text64 {
        let input = [UInt8(user.bytes.count)] + user.bytes + key
        var digest = [UInt8](repeating: 0, count: 32)
        _ = SHA256(input, input.count, &digest)
        return Text64(
            MoneyCall.rainPrefix + digest.prefix(16).map { sortableID((UInt64($0), 2)) }.joined())
    }

    /// Creates the rain and attaches it. A retry repeats both steps, which changes nothing.
    private final func sendRain(
        _ draft: PoolDraft, to room: RoomID, by user: RoomUser, waitMs: Int64
    ) async -> CoreAnswer {
        func request(_ operation: Operation) -> Request {
            Request(ticket: Self.noTicket, operation: operation, pool: .of(.rain, draft.name))
        }
        let definition: PoolDefinition
        switch PoolSeed.definition(of: draft, profile: shared.settings.profile) {
        case .success(let made): definition = made
        case .failure(let refusal): return .error(.badArgument, refusal.text)
        }
        let earlier = await ask(request(.poolInfo), payload: nil)
        if case .body(.map(let fields)) = earlier {
            let isClosed = ["closing", "closed"].contains {
                fields.contains(.init("state", .text($0)))
            }
            if isClosed, fields.contains(.init("granted", .integer(0))) { return Self.returned }
        } else if waitMs > 0 {
            return .error(.throttled, "you may send one red packet a second; wait \(waitMs) ms")
        }
        let inRoom: NamedArguments = ["room": Array(room.name.utf8), "viewer": user.bytes]
        let admission = await ask(DomainCommands.named("gift.host"), inRoom)
        guard case .body = admission else { return admission.ofRead }
        let created = await ask(
            request(.poolCreate), payload: .definition(definition, actor: "viewer"))
        if case .error(.exists, _) = created {
            return .error(
                .mismatch, "this key was used with another amount or count; use a new one")
        }
        guard case .ok = created else { return created }
        let attached = await attach(draft.name, to: room)
        if case .error(.full, _) = attached {
            let closed = await ask(request(.poolClose), payload: .actor("viewer"))
            if case .ok = closed { return Self.returned } else { return closed }
        } else if case .error(_, let text) = attached {
            return .error(.unknown, "the red packet is paid for but not announced (\(text)); retry")
        }
        guard case .ok = attached else { return attached }
        return .body(
            .map([.init("outcome", .text("sent")), .init("id", .text(draft.name.description))]))
    }

    private final func attach(_ rain: Text64, to room: RoomID) async -> CoreAnswer {
        await withCheckedContinuation { continuation in
            eventLoop.execute { [self] in
                guard !isHalted else {
                    return continuation.resume(returning: .error(.tryAgain, "the node is stopping"))
                }
                rooms.submit(
                    .attach(room, PoolName(.rain, rain.description)), for: .task(continuation))
            }
        }
    }

    /// Runs a domain's command. From any thread.
    final func ask(_ command: DeclaredCommand, _ given: NamedArguments) async -> CoreAnswer {
        await withCheckedContinuation { continuation in
            eventLoop.execute { [self] in run(command, given) { continuation.resume(returning: $0) }
            }
        }
    }
}
