import ArgumentParser
import CLIShared
import EdgeReconciler
import EdgeStores
import Foundation

/// The options of a command that opens the store itself.
struct StoreLocation: ParsableArguments {
    @Option(help: "The data directory of a node with a SQLite store; or set DOWNPOUR_DATA.")
    var data: String?
    @Option(help: "The store's URL; or set DOWNPOUR_STORE_URL.") var store: String?

    /// Nil if neither an option nor the environment names a store.
    func url() throws -> StoreURL? {
        if let text = try store ?? (data == nil ? Secret.read("STORE_URL") : nil) {
            return try StoreURL(text)
        }
        let directory = data ?? ProcessInfo.processInfo.environment["DOWNPOUR_DATA"]
        return directory.map { .sqlite(path: $0 + "/store.sqlite") }
    }

    /// Runs `body`, and ends the command on an error of the store.
    func withStore(_ command: String, _ body: (StoreURL) throws -> Void) throws {
        try Self.reporting(command) {
            guard let url = try url() else {
                Console.note(
                    "downpour \(command): name the store with --store, DOWNPOUR_STORE_URL or --data"
                )
                throw Exit.configuration
            }
            try body(url)
        }
    }

    static func reporting(_ command: String, _ body: () throws -> Void) throws {
        do { try body() } catch let error as StoreError {
            Console.note("downpour \(command): \(error)")
            throw error.exit
        }
    }
}
