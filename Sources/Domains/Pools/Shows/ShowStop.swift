import EdgeCluster
import EdgeMachine
import EdgeMemory
public import EdgeTypes
import EdgeWire

/// Pauses a pool for paused shows. A `RESUME` then takes effect only once their pauses have ended.
public enum ShowStop {
    private static let protocolVersion: UInt16 = 27

    static let verb = Domain.draws.commands.firstIndex { $0.spec.name == spec.name } ?? 0

    static var spec: CommandSpec {
        var spec = CommandSpec(
            "pool.stop",
            [
                CommandSpec.Argument("id", .id).withRegion(.inID),
                .init("kind", .choice(["rain", "stock"])), .init("rooms", .text),
            ], role: .operator, reply: .ok, route: .custom, help: "", replyHelp: "")
        (spec.isInternal, spec.recordsActor, spec.protocolVersion) = (true, true, protocolVersion)
        spec.locate = { given, shards in
            Placement(shards: shards, cores: 1).home(of: ReplaceCommand.pool(given))
        }
        return spec
    }

    /// The request for the pool's home, still without its ticket.
    ///
    /// - Parameter spoken: the cluster's protocol. Until the upgrade is finished, it is a plain `PAUSE`.
    public static func request(
        _ family: PoolFamily, _ pool: Text64, for rooms: [Text64], actor: Text64,
        spoken: UInt16 = ProtocolVersion.newest
    ) -> (request: Request, payload: Payload) {
        let ticket = Ticket(core: 0, generation: 0, connection: 0, position: 0)
        let named = [
            "id": pool.bytes, "kind": Array("\(family)".utf8), "actor": actor.bytes,
            "rooms": Array(PausingShows.text(of: rooms).utf8),
        ]
        let declared = Domain.draws.commands[verb]
        // No pool has an id that the command rejects, and a `PAUSE` says so.
        guard spoken >= protocolVersion, !rooms.isEmpty,
            let given = try? CommandArguments(declared.spec, named: named),
            let (request, command) = try? declared.request(given, ticket)
        else {
            let pause = Request(
                ticket: ticket, operation: .poolPause, family: family, pool: .of(family, pool))
            return (pause, .actor(actor))
        }
        return (request, .command(command))
    }
}

extension PoolMachine {
    /// Handles a `ShowStop`.
    mutating func stopForShows(
        _ command: Command, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let given = command.arguments
        let (name, key) = (given.name("id"), ReplaceCommand.pool(given))
        let rooms = PausingShows.rooms(in: given.text("rooms") ?? "")
        unpack(key, log)
        do throws(CommandError) {
            guard let pool = pools.home(key) else {
                throw CommandError(text: "there is no open pool '\(name)'")
            }
            guard commands.count < Self.settlingLimit else {
                throw CommandError(code: .tryAgain, text: "too many commands wait; try again")
            }
            let treasury = pools[pool].treasury
            guard treasuries[treasury].shows.hasPlace(for: rooms) else {
                throw CommandError(
                    code: .full,
                    text: "\(PausingShows.limit) shows have paused '\(name)', which is the limit")
            }
            let pause = Request(ticket: command.ticket, operation: .poolPause, pool: key)
            if let next = try TermsRules.change(
                for: pause, .actor(given.actor), treasuries[treasury], isCopy: isCopy,
                nowMs: log.now.wallMs)
            {
                apply(next, treasury, &log, into: &effects)
            }
            let local = placement.localIndex(of: placement.home(of: key))
            for room in rooms {
                commit(.pausedByShow(key, room: room), local, &log, into: &effects)
            }
            commands.awaitSettled(command.ticket, treasury, &messenger, log)
            settle(&log, into: &effects)
        } catch { effects.fail(command.ticket, error.code, error.text, waits: false) }
    }

    /// Applies the record `pausedByShow`.
    ///
    /// - Returns: false if the record cannot follow the pool's state.
    mutating func applyPause(of key: PoolKey, byShow room: Text64, sequence: UInt64) -> Bool {
        guard let pool = pools.home(key) else { return false }
        let treasury = pools[pool].treasury
        guard treasuries[treasury].control.paused, treasuries[treasury].shows.hasPlace(for: [room])
        else { return false }
        treasuries[treasury].shows.add(room, sequence: sequence)
        return true
    }
}
