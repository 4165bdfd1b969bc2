import Arbiters
import ArgumentParser
import CLISettings
import CLIShared
import EdgeReconciler
import EdgeStores
import Foundation

/// The server that decides who holds which shard.
struct ArbiterCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "arbiter",
        abstract: "Inspect, accept or move the database or etcd that records each shard's primary.",
        discussion: """
            DOWNPOUR_STORE_URL names the database, and DOWNPOUR_ETCD_URLS the members of etcd. \
            Each may instead be in a file that the same name with _FILE gives.
            """,
        subcommands: [Status.self, Accept.self, Move.self, Load.self, Attach.self])

    struct Status: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Show whether the database server or etcd is the accepted one.",
            discussion:
                """
                Exit code 0: it is accepted, writable, and has every node's report; 1: failover is \
                suspended.
                """
        )

        @Flag(help: "Print one JSON document.") var json = false

        func run() async throws {
            let asksPeers = try ArbiterCommand.asksPeers()
            let (standing, failure) = try ArbiterCommand.ask {
                arbiter -> (ArbiterStanding, String?) in
                let standing = try arbiter.standing()
                do {
                    if asksPeers { try (arbiter as? MySQLArbiter)?.requirePeersGeneration() }
                    try arbiter.probe()
                } catch { return (standing, "\(error)") }
                return (standing, nil)
            }
            if json {
                Console.say(try ArbiterCommand.json(standing, failure))
            } else {
                Console.say("accepted  \(standing.accepted)")
                Console.say("answers   \(standing.found) at \(standing.place)")
                Console.say("revision  \(standing.revision)")
                ArbiterCommand.tell(awaited: standing.awaited)
                if let failure { Console.say("failover is suspended: \(failure)") }
            }
            guard standing.found == standing.accepted, standing.awaited.isEmpty, failure == nil
            else {
                throw Exit.failed
            }
        }
    }

    struct Accept: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Accept the current database server or etcd as the arbiter.",
            discussion: """
                Run this after promoting a replica or restoring a backup. Such a copy may lack the \
                latest failovers. First make sure that the previous server will not return with its \
                tables, and that this is the most recent copy. Each node then reports the topology and the shard \
                assignments that it knows, and failover resumes when all have. Name nodes that are \
                gone for good with --without; assignments that only they knew are lost.
                """)

        @Option(help: "A node that will not come back. May be repeated.") var without: [String] = []
        @Option(help: "Accept only this server: the name in the `answers` line of `status`.")
        var expect: String?

        func run() async throws {
            if let expect {
                let found = try ArbiterCommand.ask { try $0.standing() }.found
                guard found == expect else {
                    Console.note(
                        "downpour cluster arbiter: the server is \(found), not \(expect); nothing was accepted"
                    )
                    throw Exit.failed
                }
            }
            let without = without
            let answer = try ArbiterCommand.ask { arbiter in
                ArbiterCommand.warnIfRenounced(arbiter)
                return try arbiter.accept(without: without)
            }
            Console.say("before  \(answer.before.text)")
            Console.say("now     \(answer.now.text)")
            ArbiterCommand.tell(awaited: answer.awaited)
        }
    }

    private static func warnIfRenounced(_ arbiter: any ServerArbiter) {
        guard (try? (arbiter as? MySQLArbiter)?.isRenounced()) == true else { return }
        Console.note(
            """
            downpour cluster arbiter: warning: the nodes have renounced this copy of the arbiter. \
            That is expected after a restore or \
            an unfinished switchover. If this is a previous primary, make DOWNPOUR_STORE_URL lead \
            to the current one, and accept again
            """)
    }

    private static func tell(awaited: [String]) {
        guard !awaited.isEmpty else { return }
        Console.say("awaited   \(awaited.joined(separator: " "))")
    }

    private static func json(_ standing: ArbiterStanding, _ failure: String?) throws -> String {
        let body: [String: Any] = [
            "accepted": standing.accepted, "answers": standing.found, "place": standing.place,
            "revision": standing.revision, "awaited": standing.awaited,
            "error": failure ?? NSNull(),
        ]
        let data = try JSONSerialization.data(withJSONObject: body, options: [.sortedKeys])
        return String(decoding: data, as: UTF8.self)
    }

    /// Asks etcd if it has the arbiter, and otherwise the store.
    private static func ask<T>(_ question: (any ServerArbiter) throws -> T) throws -> T {
        try reporting {
            guard let text = try Secret.read("ETCD_URLS") else { return try askStore(question) }
            let etcd = EtcdArbiter(try EtcdAddress(text))
            if try !etcd.exists(), MySQLAddress.isMeant(by: try Secret.read("STORE_URL") ?? "") {
                do { return try askStore(question) } catch let error as StoreError {
                    guard error.isArbiterMoved else { throw error }
                }
            }
            return try question(etcd)
        }
    }

    private static func askStore<T>(_ question: (any ServerArbiter) throws -> T) throws -> T {
        let url = try url()
        guard MySQLAddress.isMeant(by: url) else {
            guard case .sqlite(let store)? = try? StoreURL(url),
                case let path = StorePart.arbiter.sqlitePath(ofStore: store),
                FileManager.default.fileExists(atPath: path)
            else {
                Console.note(
                    "downpour cluster arbiter: DOWNPOUR_STORE_URL is neither a mysql: URL nor the SQLite file of a cluster"
                )
                throw Exit.configuration
            }
            let arbiter = try SQLiteArbiter(path: path)
            defer { arbiter.close() }
            return try question(arbiter)
        }
        let arbiter = try MySQLArbiter(MySQLAddress(url), mustBeAccepted: false)
        defer { arbiter.close() }
        return try question(arbiter)
    }

    /// Prints a `StoreError`, and turns it into an exit code.
    static func reporting<T>(_ body: () throws -> T) throws -> T {
        do {
            return try body()
        } catch let error as StoreError {
            let shown = error.isArbiterMoved ? StoreError.arbiterMoved : error
            Console.note("downpour cluster arbiter: \(shown)")
            switch error {
            case .unreachable, .unknownOutcome, .untrusted: throw Exit.unreachable
            case .denied: throw Exit.refused
            case .badURL: throw Exit.configuration
            case .locked: throw Exit.tryLater
            default: throw Exit.failed
            }
        }
    }

    /// True if the nodes accept switchovers, so that only they know which server is the current one.
    static func asksPeers() throws -> Bool {
        guard let text = try Secret.read("ACCEPT_SWITCHOVER") else { return true }
        do { return try Parse.flag(text) } catch {
            Console.note(
                "downpour cluster arbiter: DOWNPOUR_ACCEPT_SWITCHOVER is \(text); expected true or false"
            )
            throw Exit.configuration
        }
    }

    static func url() throws -> String {
        if let url = try Secret.read("STORE_URL") { return url }
        Console.note(
            "downpour cluster arbiter: set DOWNPOUR_STORE_URL to the URL of the nodes' store")
        throw Exit.configuration
    }
}
