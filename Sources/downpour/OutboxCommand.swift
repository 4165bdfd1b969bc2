import ArgumentParser
import EdgeReconciler
import EdgeStores
import EdgeTypes
import Foundation

/// Events that consumers could not take.
struct OutboxCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "outbox",
        abstract: "List and replay dead letters: events that consumers failed to process.",
        discussion: """
            Set DOWNPOUR_REDIS_URL or DOWNPOUR_REDIS_URL_FILE as on the nodes.
            """,
        subcommands: [List.self, Replay.self])

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Show dead letters, oldest first, with the consumer's reason.")
        @Flag(help: "Print one JSON document, with the events.") var json = false

        func run() throws {
            let letters = try OutboxCommand.connected { connection in
                try DeadLetters.list(connection)
            }
            if json { return Console.say(Self.json(letters)) }
            for letter in letters {
                let reason = letter.reason.isEmpty ? "no reason given" : letter.reason
                Console.say(
                    "\(letter.id) of \(letter.group), \(letter.deliveries) deliveries, "
                        + "\(Self.time(letter.timeMs)): \(Self.shown(reason))")
            }
            Console.note("\(letters.count) dead letters")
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

        private static func json(_ letters: [DeadLetter]) -> String {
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
            abstract: "Put dead letters back into the stream, under the same event ids.",
            discussion: """
                All groups see the event again; those that processed it before recognise its id. \
                Events that were already replayed are skipped.
                """)
        @Argument(help: "Ids of events, as list shows them.") var ids: [String] = []
        @Flag(help: "Replay all dead letters.") var all = false
        @Option(help: "Replay only the dead letters of this consumer group.") var group: String?

        func validate() throws {
            guard !ids.isEmpty || all || group != nil else {
                throw ValidationError("name the events to replay: give their ids, --group or --all")
            }
            guard ids.isEmpty || !all else {
                throw ValidationError("give either ids or --all, not both")
            }
        }

        func run() throws {
            let (found, replayed) = try OutboxCommand.connected { connection in
                let found = try DeadLetters.list(connection).filter { letter in
                    (ids.isEmpty || ids.contains(letter.id))
                        && (group == nil || letter.group == group)
                }
                return (found, try DeadLetters.replay(connection, found))
            }
            Console.say("\(replayed) replayed")
            let unknown = ids.filter { id in !found.contains { $0.id == id } }
            for id in unknown {
                Console.note("\(id) is not a dead letter; see `downpour outbox list`")
            }
            if !unknown.isEmpty { throw Exit.failed }
        }
    }

    private static func connected<T>(_ body: (RedisConnection) throws -> T) throws -> T {
        do {
            return try body(RedisConnection(try address(), name: "downpour-outbox"))
        } catch let error as RedisError {
            Console.note("downpour outbox: \(error)")
            throw error.exit
        }
    }

    private static func address() throws -> RedisAddress {
        let address: RedisAddress?
        do {
            address = try NodeSettings(
                flags: [:], environment: ProcessInfo.processInfo.environment, file: nil
            ).redisAddress()
        } catch let error as SettingError {
            Console.note("downpour outbox: \(error)")
            throw Exit.configuration
        }
        guard let address else {
            Console.note("downpour outbox: DOWNPOUR_REDIS_URL is not set; set it as on the nodes")
            throw Exit.configuration
        }
        return address
    }
}
