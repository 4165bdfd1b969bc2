import ArgumentParser
import CLILoad
import CLIPools
import CLIShared
import ChildNodes
import EdgeAdmin
import EdgeServer
import EdgeTypes
import Foundation
import Pools
import Synchronization

/// One command that shows the whole thing: nodes, a rain, a sale, a crowd, a crash, the audit.
package struct DemoCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "demo",
        abstract: "Run a rain and a sale on local nodes, kill one node, and audit the result.",
        discussion: """
            With several nodes, each shard has two copies; one node is killed with kill -9 in the \
            middle of the rain, and the others take over. Some of the users are viewers in a live room: they \
            chat, see the rain announced, grab over their WebSocket, and reconnect after the crash. The \
            rain is paid from a sponsor's wallet into the winners' wallets. Before that, a script with \
            many accounts plays against people, in a plain sale and in a sale by draw.

            With --serve there is no crowd and no audit. The nodes keep running until Ctrl-C, and a \
            web page shows the room with its chat, gifts, sales, and rains and lucky bags at intervals.
            """)

    @Option(help: "The number of nodes: 1 to 9. Several form one cluster.") var nodes = 3
    @Option(help: "The number of users who grab.", transform: FlagValue.count) var users = 1_000_000
    @Option(help: "The number of packets in the rain.", transform: FlagValue.count64)
    var packets: Int64 = 500_000
    @Option(help: "The rain's total: whole fen, or yuan such as ¥1,000.", transform: FlagValue.fen)
    var amount: Int64 = 1_000_000_000
    @Option(
        help: """
            Users a second at the busiest moment. (default: half of the peak that a short trial \
            measures on this machine, and four times that rate once the packets are gone)
            """,
        transform: FlagValue.count)
    var rate: Int?
    @Option(help: "The number of units on sale.", transform: FlagValue.count64)
    var units: Int64 = 1_000
    @Option(
        help: """
            The store: sqlite:PATH, or mysql://USER:PASSWORD@HOST/DATABASE, which must be empty. \
            The default is a SQLite file in the demo's directory.
            """)
    var store: String?
    @Option(help: "A Redis to mirror to (redis://HOST:PORT), which must be empty.")
    var redis: String?
    @Flag(help: "Keep the data directory.") var keep = false
    @Flag(help: "Print one JSON document.") var json = false
    @Option(
        help: """
            Simulated viewers in the live room: 0 to 500. They count as users, and are at most half \
            of --users. (default: 300, or 12 with --serve)
            """)
    var viewers: Int?
    @Flag(help: "Keep the nodes running and serve a viewer's page.") var serve = false
    @Option(
        help: ArgumentHelp(
            """
            With --serve: the page's address. With 0.0.0.0:PORT, every device on your network can \
            open it and join the room. (default: 127.0.0.1:7680)
            """, valueName: "host:port"))
    var listen: DemoAddress?
    @Option(
        help: "With --serve: seconds from one rain to the next, 4 to 3600. (default: 30)",
        transform: FlagValue.seconds)
    var rainEvery: Int?

    package init() {}

    static let price: Int64 = 19_900

    package func validate() throws {
        guard (1...9).contains(nodes) else { throw ValidationError("--nodes: 1 to 9") }
        guard users >= 1, users <= 20_000_000 else {
            throw ValidationError("--users: 1 to 20000000")
        }
        guard packets >= 1, amount >= packets, units >= 1 else {
            throw ValidationError("--packets, --amount and --units: at least 1, a fen a packet")
        }
        guard rate ?? users >= max(1, users / DemoPace.longestSeconds) else {
            throw ValidationError("--rate: at least 1, and enough for all users to come in an hour")
        }
        guard (0...500).contains(viewers ?? 0) else { throw ValidationError("--viewers: 0 to 500") }
        guard serve || (listen == nil && rainEvery == nil) else {
            throw ValidationError("--listen and --rain-every need --serve")
        }
        if let rainEvery, !(4...3_600).contains(rainEvery) {
            throw ValidationError("--rain-every: 4 to 3600 seconds")
        }
    }

    package func run() async throws {
        let place = FileManager.default.temporaryDirectory
            .appendingPathComponent("downpour-demo-\(ProcessInfo.processInfo.processIdentifier)")
        try EmptyStores.require(store: store, redis: redis, command: "demo")
        // The page's port is bound first: the nodes must know its origin.
        let web = DemoWebServer()
        let page = serve ? try await web.listen(on: listen ?? DemoAddress()) : nil
        try FileManager.default.createDirectory(at: place, withIntermediateDirectories: true)
        let (children, keep) = (ChildProcesses(), keep)
        let signals = EndSignals.handle { signal in
            children.killAll()
            // Whoever is just dying may still make a file.
            for _ in 0..<200 where !keep && FileManager.default.fileExists(atPath: place.path) {
                try? FileManager.default.removeItem(at: place)
                usleep(10_000)
            }
            _exit(128 + signal)
        }
        defer {
            for source in signals { source.cancel() }
            if !keep { try? FileManager.default.removeItem(at: place) }
        }
        let cluster: DemoCluster
        do {
            cluster = try await DemoCluster.start(
                nodes, in: place, store: store, redis: redis, page: page, children)
        } catch {
            await children.standStillIfOver()
            throw error
        }
        defer { cluster.kill() }
        var result: DemoResult
        do {
            if let page {
                let bank = try await DemoBank(cluster)
                let audience = viewers ?? 12
                web.admit(
                    to: cluster.venue(room: DemoRoom.id), bank: bank, simulatedViewers: audience)
                if keep { Console.note("the data is kept in \(place.path)") }
                var show = try DemoShow(
                    cluster, bank: bank, viewers: audience, units: units,
                    rainEverySeconds: rainEvery ?? 30)
                try show.announce(page, json: json)
                return try await show.run()
            }
            let pace = try await pace(on: cluster)
            result = try await play(cluster, at: pace)
            try await cluster.stop()
            let audit = try cluster.audit(redis: redis)
            result.audit = pace.trial?.subtracted(from: audit) ?? audit
        } catch {
            await children.standStillIfOver()
            // How a node ended is known a moment after its connections break.
            try? await Task.sleep(for: .milliseconds(200))
            Console.note(cluster.log)
            throw error
        }
        if json {
            let data = try JSONSerialization.data(
                withJSONObject: result.document, options: [.sortedKeys, .prettyPrinted])
            Console.say(String(decoding: data, as: UTF8.self))
        } else {
            Console.say(result.text)
            if keep { Console.say("\nkept: \(place.path)") }
        }
        guard result.holds else { throw Exit.failed }
    }

    private func pace(on cluster: DemoCluster) async throws -> DemoPace {
        if let rate { return DemoPace(users: users, rate: rate) }
        Console.note("measuring how many grabs a second this machine can serve …")
        let trial = try await DemoTrial.run(on: cluster, users: users, redis: redis)
        let pace = DemoPace(users: users, packets: packets, trial: trial)
        let advice = pace.seconds > 90 ? "; fewer --users and --packets make a shorter demo" : ""
        Console.note("its peak is \(Figures.grouped(trial.peak)) grabs a second" + advice)
        return pace
    }

    private func play(_ cluster: DemoCluster, at pace: DemoPace) async throws -> DemoResult {
        let first = cluster.nodes[0].client
        let contest = try await DemoContest.play(on: cluster)
        let sponsor = amount <= DemoSponsor.limitFen ? DemoSponsor.main : nil
        try await sponsor?.fund(amount, first)
        try await cluster.createRain(
            "demo-rain", packets: packets, amountFen: amount, from: sponsor)
        _ = try await first.require(
            AdminAPI.pool(.stockCreate), ["sku": "demo-sku", "units": units, "price": Self.price])
        Console.note(
            "\(users) users are coming for \(packets) packets and \(units) units, "
                + "over \(Int(pace.seconds.rounded())) s …")
        let countedBefore = await DemoLocality.read(cluster)
        let watching = min(viewers ?? 300, users / 2)
        let room = try watching > 0 ? DemoRoom(viewers: watching, cluster) : nil
        var seen = try await room?.open(rain: "demo-rain")
        if room != nil { Console.note("\(watching) of them are in the live room, and chat …") }
        let buyers = min(Int(units) * 5, 100_000)
        let crash = DemoCrash(cluster)
        let load = try await cluster.crowd(
            [
                "load-worker", "--resp", cluster.respAddresses,
                "--rain", "demo-rain", "--sku", "demo-sku", "--users", "\(users - watching)",
                "--buyers", "\(buyers)", "--price", "\(Self.price)", "--packets", "\(packets)",
                "--spread-ms", "\(pace.evenSeconds * 1_000 / Crowd.notifiedShare)",
                "--early-share", "\(pace.earlyShare)",
                "--connections", "\(cluster.connections)",
            ],
            halfway: {
                room?.startLateGrabs()
                await crash.begin()
            })
        let crashed = crash.end()
        try await cluster.waitUntilLinked()
        if let room, let before = seen { seen = try await room.recover(before) }
        Console.note("closing the rain; the store catches up …")
        _ = try await first.require(AdminAPI.pool(.rainClose).at("demo-rain"))
        let rain = try await first.require(AdminAPI.pool(.rainInfo).at("demo-rain"))
        let payout = try await sponsor?.payout(of: amount, cluster, after: pace.trial)
        let shares = try await cluster.drain(
            rain: "demo-rain", claims: rain.integer("granted") ?? 0)
        let sale = try await first.require(AdminAPI.pool(.stockInfo).at("demo-sku"))
        if let room, let before = seen {
            seen = try await room.close(before, isSoldOut: rain.integer("soldOut") == 1)
        }
        Console.note("verifying every amount, auditing …")
        let verdict = try await RainVerify.verify("demo-rain", first)
        return DemoResult(
            users: users, packets: packets, amountFen: amount, units: units, price: Self.price,
            pace: pace, wanted: min(Int64(users), packets), load: load, rain: rain,
            sale: sale,
            verdict: verdict, payout: payout,
            shares: shares, locality: crash.locality?.since(countedBefore), crash: crashed,
            room: seen, contest: contest)
    }
}

/// kill -9 of a node in the middle of the rain.
final class DemoCrash: Sendable {
    private let cluster: DemoCluster
    private let killed = Mutex<String?>(nil)
    private let counted = Mutex<DemoLocality?>(nil)

    /// The nodes' counters just before the crash, which takes one node's counters with it.
    var locality: DemoLocality? { counted.withLock { $0 } }

    init(_ cluster: DemoCluster) { self.cluster = cluster }

    /// Waits until each shard has two copies: where a busy machine has dropped one, what a node has alone
    /// would be away with it.
    func begin() async {
        guard cluster.nodes.count > 1 else { return }
        let node = cluster.nodes[1]
        let locality = await DemoLocality.read(cluster)
        do { try await cluster.waitUntilLinked() } catch {
            Console.note("\(node.name) is not killed: the others do not have all that it has")
            return
        }
        node.kill()
        killed.withLock { $0 = node.name }
        counted.withLock { $0 = locality }
        Console.note("\(node.name) was killed with kill -9")
    }

    /// - Returns: who was killed.
    func end() -> String? { killed.withLock { $0 } }
}
