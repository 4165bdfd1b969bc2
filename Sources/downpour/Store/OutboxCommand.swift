import ArgumentParser
import CLIShared
import EdgeAdmin
import EdgeTypes
import EventDelivery
import EventQueues
import Foundation
import RedisSync
import Wallets

/// Dead letters, and the sinks that the store keeps positions for.
package struct OutboxCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "outbox",
        abstract: "List and replay dead letters: events that a consumer or sink failed to process.",
        discussion: """
            Set DOWNPOUR_REDIS_URL as on the nodes for the dead letters of Redis Streams, and \
            DOWNPOUR_STORE_URL or --data for those of groups and sinks. With _FILE appended, \
            each variable names a file that holds the URL.
            """,
        subcommands: [List.self, Replay.self, Discard.self, Groups.self, Sinks.self, Drop.self])

    package init() {}

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Show dead letters, oldest first, with the consumer's reason.")
        @Flag(help: "Print one JSON document, with the events.") var json = false
        @Flag(help: "List the events that wait for a retry, instead of dead letters.")
        var retrying = false
        @OptionGroup var sources: OutboxSources

        func run() throws {
            if retrying { return try sources.withStore { show(try $0.retries()) } }
            var letters: [ListedLetter] = []
            let failure = try sources.visit(
                inRedis: { letters += try DeadLetters.list($0).map { ListedLetter($0) } },
                inStore: { letters += try $0.deadLetters() })
            if failure == nil || !letters.isEmpty { show(letters.sorted { $0.timeMs < $1.timeMs }) }
            if let failure { throw failure }
        }

        private func show(_ letters: [ListedLetter]) {
            if json { return Console.say(Self.json(letters)) }
            for letter in letters {
                let reason = letter.reason.isEmpty ? "no reason given" : letter.reason
                Console.say(
                    "\(letter.id) of \(letter.group), \(letter.deliveries) deliveries, "
                        + "\(Self.time(letter.timeMs)): \(Self.shown(reason))")
            }
            Console.note("\(letters.count) \(retrying ? "events to retry" : "dead letters")")
        }

        private static func time(_ ms: UnixMs) -> String {
            Date(timeIntervalSince1970: Double(ms) / 1_000).ISO8601Format()
        }

        /// On one line, whatever a consumer has left.
        private static func shown(_ text: String) -> String {
            String(
                text.unicodeScalars.map {
                    $0.properties.isWhitespace || $0.value < 0x20 || $0.value == 0x7f
                        ? " " : Character($0)
                })
        }

        private static func json(_ letters: [ListedLetter]) -> String {
            let rows: [[String: Any]] = letters.map { letter in
                let event = try? JSONSerialization.jsonObject(with: Data(letter.event.utf8))
                return [
                    "id": letter.id, "group": letter.group, "deliveries": letter.deliveries,
                    "reason": letter.reason, "time": letter.timeMs,
                    "event": event ?? letter.event,
                ]
            }
            let data = try? JSONSerialization.data(
                withJSONObject: ["letters": rows], options: [.sortedKeys, .withoutEscapingSlashes])
            return data.map { String(decoding: $0, as: UTF8.self) } ?? "{}"
        }
    }

    struct Replay: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Deliver dead letters again, under the same event ids.",
            discussion: """
                A letter in the store goes to its own group or sink only. In Redis, all groups see the \
                event again; those that processed it before recognise its id. Events that were already replayed are skipped.

                It asks before it replays an event that is over 90 days old. Wallets have forgotten the \
                request ids of that time, so a handler that has paid for the event would pay again.
                """)
        @Argument(help: "Ids of events, as list shows them.") var ids: [String] = []
        @Flag(help: "Replay all dead letters.") var all = false
        @Option(help: "Replay only the dead letters of this consumer group or sink.")
        var group: String?
        @Flag(help: "Also replay events that are over 90 days old, without asking.") var yes = false
        @OptionGroup var sources: OutboxSources

        func validate() throws {
            guard !ids.isEmpty || all || group != nil else {
                throw ValidationError("name the events to replay: give their ids, --group or --all")
            }
            guard ids.isEmpty || !all else {
                throw ValidationError("give either ids or --all, not both")
            }
        }

        func run() throws {
            var found: [ListedLetter] = []
            var (replayed, keptCount) = (0, 0)
            /// Leaves out the old letters, unless the operator agrees.
            func agreed<Letter>(_ letters: [Letter], _ listed: (Letter) -> ListedLetter) -> [Letter]
            {
                let nowMs = UnixMs(Date().timeIntervalSince1970 * 1_000)
                let recent = letters.filter {
                    nowMs - listed($0).happenedMs <= WalletLimits.requestMs
                }
                let oldCount = letters.count - recent.count
                if oldCount == 0 || yes || confirms(oldCount) { return letters }
                keptCount += oldCount
                return recent
            }
            let failure = try sources.visit(
                inRedis: { connection in
                    let letters = try DeadLetters.list(connection).filter {
                        isNamed(ListedLetter($0))
                    }
                    found += letters.map { ListedLetter($0) }
                    replayed += try DeadLetters.replay(
                        connection, agreed(letters) { ListedLetter($0) })
                },
                inStore: { catalog in
                    let letters = try catalog.deadLetters().filter(isNamed)
                    found += letters
                    replayed += try catalog.replay(agreed(letters) { $0 })
                })
            if failure == nil || replayed > 0 { Console.say("\(replayed) replayed") }
            if let failure { throw failure }
            let unknown = ids.filter { id in !found.contains { $0.id == id } }
            for id in unknown {
                Console.note("\(id) is not a dead letter; see `downpour outbox list`")
            }
            if keptCount > 0 {
                Console.note("\(keptCount) not replayed; to replay them, add --yes")
            }
            if !unknown.isEmpty || keptCount > 0 { throw Exit.failed }
        }

        private func confirms(_ oldCount: Int) -> Bool {
            Console.note(
                "Dead letters whose event is over 90 days old: \(oldCount). "
                    + "Wallets have forgotten the request ids of that time, so a handler that has "
                    + "already paid for such an event would pay again.")
            return Console.confirms("Replay them too? Type yes:")
        }

        private func isNamed(_ letter: ListedLetter) -> Bool {
            (ids.isEmpty || ids.contains(letter.id)) && (group == nil || letter.group == group)
        }
    }

    struct Discard: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Give up on events that are being retried, or delete dead letters.")
        @Argument(help: "A consumer group, kafka, or webhook:NAME.") var sink: String
        @Argument(help: "Ids of events, as list shows them.") var ids: [String]
        @OptionGroup var sources: OutboxSources

        func run() throws {
            try sources.withStore { catalog in
                let unknown = try ids.filter { try !catalog.discard($0, of: sink) }
                Console.say("\(ids.count - unknown.count) discarded")
                for id in unknown {
                    Console.note("\(id) is neither a retry nor a dead letter of \(sink)")
                }
                if !unknown.isEmpty { throw Exit.failed }
            }
        }
    }

    struct Groups: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Show how far each consumer group is behind.")

        @OptionGroup var sources: OutboxSources

        func run() throws {
            try sources.withStore { catalog in
                let groups = try catalog.groups(nowMs: UnixMs(Date().timeIntervalSince1970 * 1_000))
                for line in GroupTable.lines(groups.map { .init($0) }) { Console.say(line) }
            }
        }
    }

    struct Sinks: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Show the sinks that the store keeps events for, including removed ones.")
        @OptionGroup var sources: OutboxSources

        func run() throws {
            try sources.withStore { catalog in
                var table = [["sink", "sender", "retrying", "dead letters"]]
                for sink in try catalog.sinks() {
                    let sender: String = OutboxCommand.sender(of: sink) ?? "-"
                    let (retrying, dead) = (sink.health.retrying, sink.health.deadLetters)
                    table.append([sink.name, sender, "\(retrying)", "\(dead)"])
                }
                for line in Figures.aligned(table) { Console.say(line) }
            }
        }
    }

    struct Drop: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Delete the position and the dead letters of a sink that no node has.")
        @Argument(help: "kafka, or webhook:NAME.") var sink: String
        @OptionGroup var sources: OutboxSources

        func run() throws {
            try sources.withStore { catalog in
                guard let row = try catalog.sinks().first(where: { $0.name == sink }) else {
                    Console.note("\(sink) is not a sink; see `downpour outbox sinks`")
                    throw Exit.failed
                }
                if let sender = OutboxCommand.sender(of: row) {
                    Console.note(
                        "\(sender) still sends to \(sink); remove it from all nodes' settings first"
                    )
                    throw Exit.failed
                }
                try catalog.drop(sink)
                Console.say("OK")
            }
        }
    }

    /// The node that holds the sink's lease, if it has renewed it in the last 30 s.
    private static func sender(of sink: SinkRow) -> String? {
        let nowMs = UnixMs(Date().timeIntervalSince1970 * 1_000)
        return nowMs - sink.renewedMs < 30_000 ? sink.sender : nil
    }
}
