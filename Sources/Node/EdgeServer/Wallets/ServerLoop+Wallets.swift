import EdgeLedger
import EdgeMachine
import EdgeStores
import EdgeTypes
import NIOCore
import Wallets

/// The commands of wallets that take several steps, or read the store. Everything here runs on the
/// loop, so that the gifts of one connection keep their order.
extension ServerLoop {
    typealias NamedArguments = [String: [UInt8]]

    private static let giftHost = DomainCommands.named("gift.host")
    private static let giftPay = DomainCommands.named("gift.pay")

    /// Runs any domain's command but a listing.
    final func run(
        _ command: DeclaredCommand, _ given: NamedArguments, then: @escaping (CoreAnswer) -> Void
    ) {
        do { run(command, try CommandArguments(command.spec, named: given), then: then) } catch {
            then(.error(.badArgument, error.description))
        }
    }

    final func run(
        _ command: DeclaredCommand, _ given: CommandArguments, then: @escaping (CoreAnswer) -> Void
    ) {
        do throws(ArgumentError) {
            guard command.runsInListener else {
                let (request, payload) = try command.request(given, Self.noTicket)
                return ask(request, payload: .command(payload), then: then)
            }
            if command.spec.group == "events",
                let events = EventCommand(rawValue: command.spec.verb)
            {
                return run(events, given, then: then)
            }
            guard command.spec.name == "wallet.history" else {
                let names = command.spec.arguments.map(\.name)
                let values = names.compactMap { name in given[name].map { (name, $0) } }
                return sendGift(Dictionary(uniqueKeysWithValues: values), then: then)
            }
            let history = try HistoryQuery(given)
            read(history.query) { rows in
                then(rows.map { .body(history.reply($0)) } ?? Self.storeIsDown)
            }
        } catch {
            then(.error(.badArgument, error.description))
        }
    }

    /// Asks the room's shard for the host, and then the giver's shard to pay. The second step runs for
    /// a closed room too, because it may be a retry.
    ///
    /// - Parameter given: the arguments of `GIFT.SEND`. With `viewer`, a banned user is rejected.
    final func sendGift(_ given: NamedArguments, then: @escaping (CoreAnswer) -> Void) {
        guard let giver = given["user"]?.withUnsafeBytes({ WalletName(.user, id: $0) }) else {
            return then(.error(.badArgument, UserName.rule))
        }
        run(Self.giftHost, given) { [self] answer in
            guard case .body(let live) = answer else { return then(answer.ofRead) }
            var given = given
            given["wallet"] = Array(giver.description.utf8)
            if case .array(let fields) = live, case .text(let host)? = fields.first,
                case .integer(let openedMs)? = fields.last
            {
                (given["host"], given["opened"]) = (Array(host.utf8), Array(String(openedMs).utf8))
            }
            run(Self.giftPay, given, then: then)
        }
    }

    static let storeIsDown = CoreAnswer.error(
        .tryAgain, "the store is down, busy or behind, or this node has none; try again")

    /// - Parameter then: gets nil if the store cannot be read now.
    final func read(_ query: RowQuery, then: @escaping ([[Projection.Cell]]?) -> Void) {
        guard let archive = shared.settings.archive else { return then(nil) }
        let seen = query.seen.map { [EntryID.of(shard: $0.shard, sequence: $0.sequence)] } ?? []
        let found = eventLoop.makePromise(of: ArchiveReader.Found.self)
        found.futureResult.assumeIsolated().whenSuccess {
            if case .rows(let rows) = $0 { then(rows) } else { then(nil) }
        }
        archive.read(seen: seen, { .rows(try $0.rows(query)) }) { found.succeed($0) }
    }
}

extension CoreAnswer {
    /// The error of a step that changes nothing leaves no doubt.
    var ofRead: CoreAnswer {
        if case .error(.unknown, let text) = self { .error(.tryAgain, text) } else { self }
    }

    /// Gives the items of an array, or a single value, the names that the spec has for JSON.
    package func named(as shape: CommandSpec.Reply) -> CoreAnswer {
        switch (self, shape) {
        case (.body(let value), .value(let name)): .body(.map([.init(name, value)]))
        case (.body(.array(let values)), .array(let names)):
            .body(.map(zip(names, values).map { .init($0, $1) }))
        default: self
        }
    }
}
