import ArgumentParser
import Audit
import CLIShared
import EdgeAdmin
import EdgeJournal
import EdgeLedger
import EdgeReconciler
import EdgeRecovery
import EdgeServer
import EdgeStores
import EdgeTypes
import Foundation
import NodeRuntime
import RedisSync

/// Compares a journal with its store, to the fen.
package struct AuditCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "audit", abstract: "Compare journal and store, to the fen.",
        discussion: """
            The nodes may keep running. By default it audits the node at --admin and all other \
            nodes of its cluster. With --data, it audits the nodes that you name: by a local data \
            directory, or by an admin API (http://HOST:7603, with DOWNPOUR_ADMIN_TOKEN), from \
            which it copies the journal. A MySQL store must be named, by --store or \
            DOWNPOUR_STORE_URL.

            Exit code 0: no difference; 1: there is one; 69: a journal is missing; any other \
            code: the audit could not run.
            """)

    @Option(
        help:
            "A node's data directory or admin API. Repeat it for all nodes that share the store.")
    var data: [String] = []
    @Option(
        help: "The store, unless it is in the first data directory; or set DOWNPOUR_STORE_URL."
    )
    var store: String?
    @Option(
        help: "Also compare this Redis (redis://…); or set DOWNPOUR_REDIS_URL.")
    var redis: String?
    @Flag(help: "Read the whole store, instead of starting at a closing of the books.")
    var full = false
    @OptionGroup var options: AdminOptions

    package init() {}

    static func endpoint(isFull: Bool) -> Endpoint<Never, RawReply> {
        isFull ? AdminAPI.audit.with("full", true) : AdminAPI.audit
    }

    package func run() async throws {
        let isClean = if let first = data.first { try offline(first) } else { try await online() }
        if !isClean { throw Exit.failed }
    }

    /// - Returns: true if the audit is clean.
    private func online() async throws -> Bool {
        if let cluster = try await ClusterAudit(options, isFull: full, fewestNodes: 2) {
            return try await cluster.run(store: store, redis: redis)
        }
        let reply = try await options.client.send(Self.endpoint(isFull: full))
        // The last node of a cluster whose other nodes were removed or forgotten.
        if reply.string("type") == "urn:downpour:problem:shared",
            let cluster = try await ClusterAudit(options, isFull: full, fewestNodes: 1)
        {
            return try await cluster.run(store: store, redis: redis)
        }
        let answer = try Self.checked(reply, of: options.client)
        Console.say(options.json ? answer.text : answer.string("summary") ?? answer.text)
        return answer.integer("clean") == 1
    }

    /// A node's report; ends the command if the node rejected the audit.
    static func checked(
        _ answer: Answer<RawReply>, of client: AdminClient
    ) throws -> Answer<RawReply> {
        do {
            return try client.checked(answer)
        } catch let code as ExitCode where code == Exit.failed {
            // It was refused: nothing was found.
            throw Exit.configuration
        }
    }

    private func offline(_ first: String) throws -> Bool {
        let redis = try redis ?? Secret.read("REDIS_URL")
        let store = try store ?? Secret.read("STORE_URL")
        let report = try Self.audit(
            first, data.dropFirst(), store: store, redis: redis,
            options: AuditOptions(isFull: full, isOfOneNode: data.count == 1))
        if options.json {
            Console.say(JSONText.of(AuditJSON.of(report)))
        } else {
            Console.say(report.description)
        }
        if report[.journalShort] != nil {
            Console.note(
                "downpour audit: the store has entries that these journals lack. If the journal of "
                    + "a node is missing, add it with --data, or use --admin to find all nodes")
        }
        return report.isClean
    }

    /// Compares nodes' journals with their store, and with Redis; the nodes may go on meanwhile.
    ///
    /// - Parameters:
    ///   - store: nil: in the first node's data directory.
    ///   - redis: nil: it is not compared.
    package static func audit(
        _ first: String, _ others: some Sequence<String>, store: String?, redis: String? = nil,
        options: AuditOptions = AuditOptions()
    ) throws -> AuditReport {
        do {
            let data = try ([first] + others).map(Journal.init)
            guard store != nil || data[0].remote == nil else {
                Console.note(
                    "downpour audit: --store is needed when the first --data is a URL")
                throw ExitCode(64)
            }
            let store =
                try store.map { text throws(StoreError) in try StoreURL(text) }
                ?? .sqlite(path: first + "/store.sqlite")
            let mirror = try redis.map { try RedisAddress($0) }
            defer { withExtendedLifetime(data) {} }
            var report = try compare(data, store, options)
            for journal in data { try LossFile(in: journal.path).add(to: &report) }
            if let mirror { report.merge(try MirrorAudit.run(store: store, redis: mirror)) }
            return report
        } catch let error as JournalError {
            Console.note("downpour audit: \(error)")
            throw error.exit
        } catch let error as StoreError {
            Console.note("downpour audit: \(error)")
            throw error.exit
        } catch let error as RedisError {
            Console.note("downpour audit: \(error)")
            throw error.exit
        } catch let error as SourceError {
            Console.note("downpour audit: \(error)")
            throw Exit.badInput
        }
    }

    /// A node's journal: here, or copied from elsewhere once the store's watermarks are known.
    private struct Journal {
        let path: String
        let remote: RemoteJournal?

        init(_ text: String) throws {
            remote = RemoteJournal.isURL(text) ? try RemoteJournal(text) : nil
            path = remote?.path ?? text
            if remote == nil, !FileManager.default.fileExists(atPath: path + "/journal") {
                Console.note("downpour audit: no journal in \(path)")
                throw Exit.badInput
            }
        }
    }

    /// Tries again where a running node has removed or compressed a segment meanwhile, or where an entry
    /// may have been on its way from one node to the other while their journals were read.
    private static func compare(_ data: [Journal], _ store: StoreURL, _ options: AuditOptions)
        throws -> AuditReport
    {
        var options = options
        options.progressPath = options.progressPath ?? progressPath(store)
        options.note = { Console.note("downpour audit: \($0)") }
        options.onPeriod = { beforeMs, postings in
            guard isatty(2) == 1 else { return }
            Console.note("checked \(postings) postings, up to \(ChinaTime.text(beforeMs)) (UTC+8)")
        }
        var shown = ContinuousClock.now
        func progress(_ entries: Int64) {
            guard shown.duration(to: .now) > .seconds(5), isatty(2) == 1 else { return }
            shown = .now
            Console.note("read \(entries) entries of the journals")
        }
        for _ in 0..<2 {
            do {
                let report = try StoreAudit.run(store: store, options: options, progress: progress)
                {
                    try journals(data, $0)
                }
                if report[.storeShort] == nil { return report }
            } catch let error as JournalError {
                guard case .damaged = error else { throw error }
            } catch let error as SourceError {
                guard case .damaged = error else { throw error }
            }
        }
        return try StoreAudit.run(store: store, options: options, progress: progress) {
            try journals(data, $0)
        }
    }

    /// Where a full audit of a store keeps its position; nil for a user without a home.
    private static func progressPath(_ store: StoreURL) -> String? {
        let environment = ProcessInfo.processInfo.environment
        let state =
            environment["XDG_STATE_HOME"] ?? environment["HOME"].map { $0 + "/.local/state" }
        let place =
            switch store {
            case .sqlite(let path): path
            case .mysql(let address): address.description
            }
        let name = place.utf8.reduce(UInt64(0)) { $0 &* 257 &+ UInt64($1) }
        return state.map { "\($0)/downpour/audit-\(String(name, radix: 16)).json" }
    }

    private static func journals(
        _ data: [Journal], _ marks: WatermarkTable
    ) throws -> AuditedJournals {
        for journal in data { try journal.remote?.copy() }
        let directories = try data.map { journal throws(JournalError) in
            try JournalDirectory(reading: journal.path)
        }
        var journals = try AuditedJournals(
            directories, snapshots: data.compactMap(\.remote?.snapshots), marks: marks)
        // The earliest, so that one clock that is ahead makes no credit old.
        let times = data.compactMap(\.remote?.nowMs)
        if times.count == data.count { journals.runningAtMs = times.min() }
        journals.committedAtMs = times.min()
        for told in data.compactMap(\.remote?.committed) {
            journals.committed?.merge(told, uniquingKeysWith: max)
        }
        return journals
    }
}
