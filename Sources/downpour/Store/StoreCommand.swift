import ArgumentParser
import Audit
import CLIShared
import EdgeAdmin
import EdgeJournal
import EdgeLedger
import EdgeMemory
import EdgeReconciler
import EdgeStores
import EdgeTypes
import Foundation
import NodeRuntime

/// The database behind the nodes.
package struct StoreCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "store", abstract: "Migrate, repair or grant access to the nodes' database.",
        subcommands: [Feed.self, Migrate.self, Dumped.self, Grants.self])

    package init() {}

    /// Rows that a restored database lacks and that no node can bring back alone.
    struct Feed: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Refill a restored database from the journals of all nodes.",
            discussion: """
                Use this if shards have moved since the backup was made: a shard's current primary \
                then lacks its older entries. The journals are copied over the nodes' admin APIs \
                (DOWNPOUR_ADMIN_TOKEN) while the nodes keep serving. It writes the same \
                --extra-events as the nodes.

                Exit code 0: every shard writes to the database; 1: some entries are in no \
                journal; 75: run it again.
                """)

        @OptionGroup var options: AdminOptions
        @Option(help: "The URL of the database; the default is DOWNPOUR_STORE_URL.")
        var store: String?
        @Option(help: "A node whose journal is lost. May be repeated.")
        var without: [String] = []
        @Option(
            help:
                "The data directory of a node that was removed since the backup, or a copy of it. May be repeated."
        )
        var data: [String] = []
        @Flag(
            help:
                """
                Give up the entries that no journal has, and continue from a snapshot of each such \
                shard. Their claims, postings and events are lost for good.
                """
        )
        var acceptGaps = false

        func run() async throws {
            guard let text = try store ?? Secret.read("STORE_URL") else {
                Console.note("downpour store: name the database with --store or DOWNPOUR_STORE_URL")
                throw Exit.configuration
            }
            let cluster = try await options.client.cluster()
            let members = try members(of: cluster)
            let events = try await Self.extraEvents(of: members)
            let installation = try await Self.installation(of: members)
            let journals = try members.map { try RemoteJournal($0) }
            defer { withExtendedLifetime(journals) {} }
            do {
                let committed = try Self.copy(journals, of: cluster)
                let (store, directories) = (try StoreURL(text), try directories(journals))
                let source = try ReplicatedJournals(directories, committed: committed)
                let marks = (try? StoreAudit.watermarks(store: store)) ?? WatermarkTable()
                if marks.shards.isEmpty {
                    Console.note(
                        "downpour store: this database has no entries yet; check that it is the nodes' own"
                    )
                }
                // A jump of an earlier release, after all copies of a shard had crashed, looks the
                // same whether or not a missing disk has entries from just before it.
                if acceptGaps
                    || source.jumps.contains(where: {
                        !$0.isProven && $0.next > marks[$0.shard].sequence
                    })
                {
                    try requireRemovedNodes(of: cluster, among: directories)
                }
                var status = try Self.feed(store, source, committed, events, installation)
                var gaps = GapAcceptance(store, shards: committed.count, isQuiet: options.json)
                if acceptGaps, !status.incompleteShards.isEmpty {
                    try gaps.accept(status.incompleteShards, journals, source, committed)
                    let earlier = status.appliedEntries
                    status = try Self.feed(store, source, committed, events, installation)
                    status.appliedEntries += earlier
                }
                for doubt in source.doubts(stored: status.watermarks) {
                    Console.note("downpour store: \(doubt)")
                }
                report(status, gaps)
                if !status.incompleteShards.isEmpty { throw Exit.failed }
                try gaps.balance()
            } catch let error as StoreError {
                Console.note("downpour store: \(error)")
                throw error.exit
            } catch let error as JournalError {
                Console.note("downpour store: \(error)")
                throw Exit.failed
            }
        }

        /// The copies of the members' journals, and the directories of `--data`.
        private func directories(_ journals: [RemoteJournal]) throws -> [JournalDirectory] {
            var found = try journals.map { try JournalDirectory(reading: $0.path) }
            for path in data {
                guard FileManager.default.fileExists(atPath: path + "/boot"),
                    case let directory = try JournalDirectory(reading: path),
                    directory.identity.cluster == found.first?.identity.cluster
                else {
                    Console.note(
                        "downpour store: --data \(path) is not a readable data directory of this cluster"
                    )
                    throw Exit.configuration
                }
                found.append(directory)
            }
            return found
        }

        private func requireRemovedNodes(
            of cluster: ClusterReply, among directories: [JournalDirectory]
        ) throws {
            let given = directories.map(\.identity.node)
            let missing = cluster.removed.map(\.name).filter {
                !without.contains($0) && !given.contains(Hash64.text(Text64($0)) | 1)
            }
            if missing.isEmpty { return }
            Console.note(
                "downpour store: the removed nodes \(missing.joined(separator: ", ")) may have "
                    + "entries that would be lost. For each, give --data DIRECTORY, or --without "
                    + "NAME if its disk is gone or it was removed before the backup")
            throw Exit.failed
        }

        private func report(_ status: ReconcilerStatus, _ gaps: GapAcceptance) {
            if options.json {
                let fields: [Value.Field] = [
                    .init("entries", .integer(Int64(status.appliedEntries))),
                    .init(
                        "incomplete",
                        .array(status.incompleteShards.sorted().map { .integer(Int64($0)) })),
                    .init("gaps", .array(gaps.accepted.map { .text($0.description) })),
                    .init("gap_orders", .integer(Int64(gaps.orders))),
                ]
                return Console.say(JSONText.of(.map(fields)))
            }
            Console.say("\(status.appliedEntries) entries were missing")
            for shard in status.incompleteShards.sorted() {
                Console.say("shard \(shard): no journal has its next entry")
            }
            guard !status.incompleteShards.isEmpty else { return }
            Console.say(
                "add --data with the data directory of each node that was removed since the backup, "
                    + "or restore a newer backup. If neither exists, use --accept-gaps")
        }

        /// The admin APIs of all members: what one of them has alone must not be left out.
        private func members(of cluster: ClusterReply) throws -> [String] {
            var found: [String] = []
            for member in cluster.nodes where !without.contains(member.name) {
                let name = member.name
                guard member.state == "alive" else {
                    Console.note(
                        "downpour store: \(name) is down and may have missing entries; "
                            + "start it, or leave it out (--without \(name))")
                    throw Exit.unreachable
                }
                found.append(options.client.peer(member).base)
            }
            return found
        }

        /// The extra events that any of the nodes makes.
        private static func extraEvents(of members: [String]) async throws -> ExtraEvents {
            var events = ExtraEvents()
            for member in members {
                let status = try await AdminClient(base: member).require(AdminAPI.status).read()
                let list = status.sharedSettings.first { $0.variable == "DOWNPOUR_EXTRA_EVENTS" }
                for name in (list?.value ?? "").split(separator: ",") where name != "none" {
                    guard let known = ExtraEvents.byName.first(where: { $0.name == name }) else {
                        Console.note(
                            "downpour store: \(member) makes \(name) events, which this executable "
                                + "cannot; use the nodes' own release")
                        throw Exit.configuration
                    }
                    events.formUnion(known.events)
                }
            }
            return events
        }

        /// The earliest that a node has; nil if no node reports one.
        private static func installation(of members: [String]) async throws -> Installation? {
            var found: [Installation?] = []
            for member in members {
                let status = try await AdminClient(base: member).require(AdminAPI.status).read()
                guard let own = status.installation, let id = Int64(own.id, radix: 16) else {
                    continue
                }
                let isInSource = own.source != Installation.plainSource
                found.append(Installation(id: id, isInSource: isInSource, drawnMs: own.drawnMs))
            }
            return found.compactMap { $0 }.min { $0.drawnMs < $1.drawnMs }
        }

        /// - Returns: how far each shard is committed.
        private static func copy(
            _ journals: [RemoteJournal], of cluster: ClusterReply
        ) throws -> [ShardID: UInt64] {
            var committed: [ShardID: UInt64] = [:]
            for journal in journals {
                try journal.copy()
                committed.merge(journal.committed) { max($0, $1) }
            }
            if committed.isEmpty, cluster.replicas == 1 {
                Console.note(
                    "downpour store: this cluster has no arbiter, so its shards never move; "
                        + "each node refills the database by itself")
                throw Exit.refused
            }
            let missing = cluster.shards - committed.count
            guard missing == 0 else {
                Console.note(
                    "downpour store: \(missing) shards have no primary with a writable journal; "
                        + "see `downpour cluster status`, and try again")
                throw Exit.tryLater
            }
            return committed
        }

        private static func feed(
            _ store: StoreURL, _ source: ReplicatedJournals, _ committed: [ShardID: UInt64],
            _ events: ExtraEvents, _ installation: Installation?
        ) throws -> ReconcilerStatus {
            var status = ReconcilerStatus()
            var cycle = ReconcilerCycle(
                configuration: ReconcilerConfiguration(),
                openSources: { [source] },
                openStore: {
                    let opened = try store.open(extraEvents: events)
                    if let installation { _ = try opened.offer(installation, isAgreed: true) }
                    return opened
                },
                publish: { $0(&status) })
            defer { cycle.close() }
            while true {
                switch cycle.step(nowMs: Int64(Date().timeIntervalSince1970 * 1_000)) {
                case .more: continue
                case .idle:
                    // What no journal has shows where nothing follows it, too.
                    for (shard, sequence) in committed
                    where status.watermarks[shard].sequence < sequence {
                        status.incompleteShards.insert(shard)
                    }
                    return status
                case .failed(let waitMs):
                    // Nodes feed the same database: now and then one was first.
                    guard status.consecutiveFailures < mostFailures else {
                        throw StoreError.io(status.lastError ?? "")
                    }
                    Thread.sleep(forTimeInterval: Double(waitMs) / 1_000)
                }
            }
        }

        private static let mostFailures = 20
    }
}
