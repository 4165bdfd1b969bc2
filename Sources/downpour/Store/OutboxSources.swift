import ArgumentParser
import CLISettings
import CLIShared
import EdgeReconciler
import EdgeStores
import EventQueues
import Foundation
import NodeRuntime
import RedisStore
import RedisSync

/// Where `downpour outbox` finds dead letters: in Redis, and in the store for groups and sinks.
struct OutboxSources: ParsableArguments {
    @Option(help: "The data directory of a node that has no DOWNPOUR_STORE_URL.") var data: String?

    /// Calls `inRedis` and `inStore` for those of the two that are configured.
    ///
    /// - Returns: the exit code of the one that failed, which was reported. The other still runs.
    func visit(
        inRedis: (RedisConnection) throws -> Void, inStore: (QueueCatalog) throws -> Void
    ) throws -> ExitCode? {
        let address = try redisAddress()
        let url = try storeURL()
        guard address != nil || url != nil else {
            throw Self.misconfigured(
                "set DOWNPOUR_REDIS_URL or DOWNPOUR_STORE_URL as on the nodes, or give --data")
        }
        var failure: ExitCode?
        do {
            if let address { try inRedis(RedisConnection(address, name: "downpour-outbox")) }
        } catch let error as RedisError {
            Console.note("downpour outbox: \(error)")
            failure = error.exit
        }
        do {
            if let url { try inStore(QueueCatalog(url)) }
        } catch let error as StoreError {
            Console.note("downpour outbox: \(error)")
            failure = error.exit
        }
        return failure
    }

    func withStore(_ body: (QueueCatalog) throws -> Void) throws {
        guard let url = try storeURL() else {
            throw Self.misconfigured("set DOWNPOUR_STORE_URL as on the nodes, or give --data")
        }
        do { try body(QueueCatalog(url)) } catch let error as StoreError {
            Console.note("downpour outbox: \(error)")
            throw error.exit
        }
    }

    private func storeURL() throws -> StoreURL? {
        if let data { return .sqlite(path: data + "/store.sqlite") }
        if let text = try Secret.read("STORE_URL") {
            if text == "none" { return nil }
            do { return try StoreURL(text) } catch {
                throw Self.misconfigured("DOWNPOUR_STORE_URL: \(error)")
            }
        }
        let directory = ProcessInfo.processInfo.environment["DOWNPOUR_DATA"] ?? "downpour-data"
        let path = directory + "/store.sqlite"
        return FileManager.default.fileExists(atPath: path) ? .sqlite(path: path) : nil
    }

    private func redisAddress() throws -> RedisAddress? {
        do {
            return try NodeSettings(
                flags: [:], environment: ProcessInfo.processInfo.environment, file: nil
            ).options(only: "redis-url").redis
        } catch let error as SettingError {
            throw Self.misconfigured("\(error)")
        }
    }

    private static func misconfigured(_ text: String) -> ExitCode {
        Console.note("downpour outbox: \(text)")
        return Exit.configuration
    }
}
