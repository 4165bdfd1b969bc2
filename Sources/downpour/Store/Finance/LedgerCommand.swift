import ArgumentParser
import CLISettings
import CLIShared
import EdgeReconciler
import EdgeStores
import EdgeTypes
import Foundation
import NodeRuntime
import StoreRetention

/// The closings of the books, and the export files.
package struct LedgerCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "ledger", abstract: "Close the books, and verify their export files.",
        subcommands: [Verify.self, Close.self, LedgerDay.self])

    package init() {}

    struct Verify: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Check export files against their manifests and the store.",
            discussion: """
                It compares each file's size, rows, sum and SHA-256, and changes nothing. Without \
                a store, it cannot notice that a whole period is gone.

                Exit code 0: all files are intact; 1: one is missing or damaged; any other code: \
                the check could not run.
                """)

        @Argument(help: "The directory of --ledger-exports; several if the files are spread.")
        var directories: [String]
        @Option(help: "Only the periods whose folder begins with this text, such as 2030-01.")
        var period = ""
        @OptionGroup var location: StoreLocation
        @Flag(help: "Print the result as JSON.") var json = false

        func validate() throws {
            guard period.utf8.allSatisfy({ (0x2d...0x5a).contains($0) && $0 != 0x2f }) else {
                throw ValidationError(
                    "--period must be the beginning of a name like 2030-01-31T000000Z")
            }
        }

        func run() throws {
            for path in directories
            where (try? FileManager.default.contentsOfDirectory(atPath: path)) == nil {
                Console.note("downpour ledger verify: \(path) is not a directory that can be read")
                throw Exit.badInput
            }
            try StoreLocation.reporting("ledger verify") {
                let store = try location.url()
                let result = try ExportVerification(
                    directories: directories, store: store, period: period
                ) { if !json { Console.note("checking \($0)") } }
                let hasStore = store != nil
                // Only the store can say that nothing was exported. A volume may not be mounted.
                guard hasStore || result.periods > 0 else {
                    Console.note(
                        "downpour ledger verify: found no period to check; "
                            + "name the store with --store to see which should be there")
                    throw Exit.badInput
                }
                guard period.isEmpty || result.periods > 0 else {
                    Console.note(
                        "downpour ledger verify: no exported period begins with \(period); "
                            + "leave out --period to check all")
                    throw Exit.badInput
                }
                Console.say(json ? Self.json(result, hasStore) : Self.text(result, hasStore))
                if !result.isIntact { throw Exit.failed }
            }
        }

        private static func text(_ result: ExportVerification, _ hasStore: Bool) -> String {
            let faults = result.remarks.count(where: \.isFault)
            var lines = result.remarks.map { "\($0.kind.rawValue): \($0.file): \($0.detail)" }
            lines.append(
                "verified \(result.files) files with \(result.rows) rows in \(result.periods) periods"
            )
            if !hasStore { lines.append("the store's list was not compared; name it with --store") }
            if faults > 0 {
                lines.append("faults: \(faults); restore these files from your copies")
            } else {
                lines.append(result.files > 0 ? "intact" : "no file could be verified")
            }
            return lines.joined(separator: "\n")
        }

        private static func json(_ result: ExportVerification, _ hasStore: Bool) -> String {
            let remarks = result.remarks.map {
                Value.map([
                    .init("kind", .text($0.kind.rawValue)), .init("file", .text($0.file)),
                    .init("detail", .text($0.detail)),
                ])
            }
            return JSONText.of(
                .map([
                    .init("intact", .boolean(result.isIntact)), .init("store", .boolean(hasStore)),
                    .init("periods", .integer(Int64(result.periods))),
                    .init("files", .integer(Int64(result.files))),
                    .init("rows", .integer(result.rows)), .init("remarks", .array(remarks)),
                ]))
        }
    }

    struct Close: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Make the closings that are due, without waiting for the nodes.",
            discussion: """
                Nodes do this by themselves. An interrupted run keeps the closings that it has made.

                Exit code 0: done; 1: a transfer's postings do not add up.
                """)

        @OptionGroup var location: StoreLocation
        @Option(help: "The same value as the nodes' --closing-interval.") var interval = "1d"
        @Flag(help: "Make all closings again, as after a correction of old postings by hand.")
        var again = false

        func run() throws {
            guard let intervalMs = try? Parse.closingIntervalMs(interval) else {
                throw ValidationError("--interval must be from 1s to 31d")
            }
            try location.withStore("ledger close") { store in
                if again { try BookCloser.reopen(store, afterMs: 0) }
                var closer = BookCloser(intervalMs: intervalMs, node: "#command")
                closer.retryMs = 0
                do {
                    let lastMs = try closer.run(store) {
                        UnixMs(Date().timeIntervalSince1970 * 1_000)
                    } made: {
                        Console.say(
                            "closed \($0.postings) postings of \($0.wallets) wallets before "
                                + CloudEvent.time($0.beforeMs))
                    }
                    try closer.tidy(store, nowMs: UnixMs(Date().timeIntervalSince1970 * 1_000))
                    Console.say(
                        lastMs.map { "the last closing is that of \(CloudEvent.time($0))" }
                            ?? "there is no closing yet; a node may be making one, or exporting")
                } catch let error as BookCloser.Unbalanced {
                    Console.note("downpour ledger close: \(error)")
                    throw Exit.failed
                }
            }
        }
    }
}
