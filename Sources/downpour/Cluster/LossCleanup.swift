import ArgumentParser
import CLIPools
import CLIShared
import EdgeAdmin
import Foundation
import Pools

/// The steps after shards have lost entries: wait until they serve, repair the books, and resolve
/// the quarantined pools. Each may be repeated.
struct LossCleanup {
    enum Units: String, ExpressibleByArgument, CaseIterable { case `return`, release, keep }

    private let options: AdminOptions
    private let asks: Bool
    private let timeoutSeconds: Int

    /// - Parameter asks: false if the operator has agreed to every step.
    init(_ options: AdminOptions, asks: Bool, timeoutSeconds: Int) {
        (self.options, self.asks, self.timeoutSeconds) = (options, asks, timeoutSeconds)
    }

    func say(_ line: String) { if options.json { Console.note(line) } else { Console.say(line) } }

    private func agrees(_ question: String) -> Bool {
        !asks || (!options.json && Console.confirms(question))
    }

    /// Repeats a request while it gets 503 or `isDone` is false.
    private func persist<Reply>(
        _ what: String, until isDone: (Answer<Reply>) throws -> Bool = { _ in true },
        _ request: () async throws -> Answer<Reply>
    ) async throws -> Answer<Reply> {
        let deadline = ContinuousClock.now + .seconds(timeoutSeconds)
        while true {
            let reply = try await request()
            if ![503, 504].contains(reply.status), try reply.status >= 300 || isDone(reply) {
                return reply
            }
            guard ContinuousClock.now < deadline else {
                let detail = reply.string("detail").map { " (\($0))" } ?? ""
                Console.note(
                    "downpour: still waiting for \(what)\(detail); see `downpour cluster status`, "
                        + "and run this command again")
                throw Exit.tryLater
            }
            try await Task.sleep(for: .milliseconds(250))
        }
    }

    func awaitShards() async throws {
        say("waiting until every shard serves")
        func serves(_ reply: Answer<ClusterReply>) throws -> Bool {
            try reply.read().unserved == 0
        }
        let reply = try await persist("shards", until: serves) {
            try await options.client.send(AdminAPI.cluster)
        }
        say("all \(try options.client.checked(reply).read().shards) shards serve")
    }

    /// - Returns: the number of corrections that were journaled.
    func repairBooks() async throws -> Int {
        while true {
            let plan = try options.client.checked(
                try await persist("the store") {
                    try await options.client.send(AdminAPI.repairPlan)
                }
            ).read()
            let lines = LossRepairCommand.lines(plan)
            guard !lines.isEmpty else {
                say("the books add up")
                return 0
            }
            for line in lines { say(line) }
            guard agrees("Type yes to journal these corrections.") else {
                Console.note("debits wait until you run this with --yes, or `downpour loss repair`")
                throw Exit.failed
            }
            let reply = try await persist("the repair") {
                try await options.client.send(AdminAPI.repair, RepairOrder(plan: plan.plan))
            }
            if reply.status == 409 { continue }
            let count = try options.client.checked(reply).read().corrections.count
            say("journaled \(count) corrections; the books add up, and debits go on")
            return count
        }
    }

    /// - Returns: for each pool with quarantined units, its `id`, `family`, `units` and `resolution`.
    func resolvePools(_ units: Units) async throws -> [[String: Any]] {
        var found: [(id: String, isRain: Bool, units: Int64, mayRelease: Bool)] = []
        var silent: [String] = []
        for isRain in [true, false] {
            for id in try await names(isRain ? .rainList : .stockList) {
                let call = try PoolCall(isRain ? .rainInfo : .stockInfo, ["id": id], options)
                guard let info = try await briefly({ try await call.send() }) else {
                    silent.append("\(isRain ? "rain" : "SKU") \(id)")
                    continue
                }
                guard info.status != 404,
                    let count = try options.client.checked(info).integer("quarantined"), count > 0
                else { continue }
                // A closed pool grants nothing, and a rain that pays into wallets must not pay twice.
                let isClosed = ["closing", "closed"].contains(info.string("state"))
                let mayRelease = !isClosed && info.string("from") == nil
                found.append((id, isRain, count, mayRelease))
                say("\(isRain ? "rain" : "SKU") \(id) has \(count) quarantined units")
            }
        }
        guard !found.isEmpty else {
            try report(silent)
            say("no pool has quarantined units")
            return []
        }
        let resolves = units != .keep && agrees("Type yes to \(units.rawValue) these units.")
        var results: [[String: Any]] = []
        for pool in found {
            let choice = !resolves ? Units.keep : pool.mayRelease ? units : .return
            if resolves {
                let reply = try await resolve(pool.id, isRain: pool.isRain, choice)
                _ = try options.client.checked(reply)
                if choice != units {
                    say("returned the units of \(pool.id): they cannot be released")
                }
                if choice == .return, pool.mayRelease { try await reopen(pool.id, pool.isRain) }
            }
            results.append([
                "id": pool.id, "family": pool.isRain ? "rain" : "stock", "units": pool.units,
                "resolution": choice.rawValue,
            ])
        }
        say(
            resolves
                ? "resolved \(found.count) pools (\(units.rawValue))"
                : "the units stay quarantined; see `downpour pool resolve`")
        try report(silent)
        return results
    }

    /// One pool that does not reply must not keep the others quarantined.
    ///
    /// - Returns: nil if three tries got 503 or 504.
    private func briefly(
        _ request: () async throws -> Answer<RawReply>
    ) async throws -> Answer<RawReply>? {
        for _ in 0..<3 {
            let reply = try await request()
            if ![503, 504].contains(reply.status) { return reply }
            try await Task.sleep(for: .milliseconds(500))
        }
        return nil
    }

    private func report(_ silent: [String]) throws {
        guard !silent.isEmpty else { return }
        Console.note(
            "downpour: these pools do not reply, and were not resolved: "
                + "\(silent.joined(separator: ", ")). Run this command again later")
        throw Exit.tryLater
    }

    /// A return leaves the slices closed. A release after it brings them back empty, so that their
    /// users are served from what the pool has left.
    private func reopen(_ id: String, _ isRain: Bool) async throws {
        guard try await resolve(id, isRain: isRain, .release).status >= 300 else { return }
        say("the lost slices of \(isRain ? "rain" : "SKU") \(id) stay closed to their users")
    }

    private func resolve(
        _ id: String, isRain: Bool, _ choice: Units
    ) async throws -> Answer<RawReply> {
        let request = "resolve-\(UUID().uuidString.lowercased())"
        let call = try PoolCall(
            isRain ? .rainResolve : .stockResolve,
            ["id": id, "request": request, "resolution": choice.rawValue], options)
        return try await persist("pool \(id)") { try await call.send() }
    }

    private func names(_ command: PoolCommand) async throws -> [String] {
        let call = try PoolCall(command, [:], options)
        return try await call.allNames { cursor in
            try await persist("the list of pools") { try await call.send(cursor: cursor) }
        }
    }
}
