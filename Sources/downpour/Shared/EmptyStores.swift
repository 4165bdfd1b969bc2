import Audit
import EdgeLedger
import EdgeReconciler
import EdgeStores
import Foundation
import RedisStore
import RedisSync

/// Checks that a new cluster's database and Redis can be reached, and hold no other cluster's data.
package enum EmptyStores {
    /// - Parameter command: the subcommand that has the options `--store` and `--redis`.
    /// - Throws: an exit code, after printing the reason. Neither server is changed.
    package static func require(store: String?, redis: String?, command: String) throws {
        do {
            if let redis, try !isEmpty(RedisAddress(redis), command: command) {
                Console.note(
                    "downpour \(command): --redis holds another store's data: name an empty one")
                throw Exit.configuration
            }
            if let store, try !isEmpty(StoreURL(store)) {
                Console.note(
                    "downpour \(command): --store already holds data: name an empty one")
                throw Exit.configuration
            }
        } catch let error as RedisError {
            Console.note("downpour \(command): --redis: \(error)")
            throw error.exit
        } catch let error as StoreError {
            Console.note("downpour \(command): --store: \(error)")
            throw error.exit
        }
    }

    private static func isEmpty(_ address: RedisAddress, command: String) throws -> Bool {
        let connection = try RedisConnection(address, name: "downpour-" + command)
        defer { connection.close() }
        guard case .integer(0) = try connection.call("EXISTS", RedisKeys.store) else {
            return false
        }
        return true
    }

    private static func isEmpty(_ url: StoreURL) throws -> Bool {
        if case .sqlite(let path) = url, !FileManager.default.fileExists(atPath: path) {
            return true
        }
        do {
            return try StoreAudit.watermarks(store: url).shards.isEmpty
        } catch StoreError.olderSchema(0, _, _) {
            // It has no tables yet.
            return true
        }
    }
}
