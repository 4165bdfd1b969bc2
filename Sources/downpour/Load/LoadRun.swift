import CLIShared
import CapacitySimulator
import EdgeTypes
import Foundation

/// A scenario's users at a live cluster, in pools of their own.
package final class LoadRun {
    /// What the cluster says it granted in a pool, and for a sale how many units are paid.
    struct Books {
        let packets: Int64
        let fen: Fen
        let sold: Int64
    }

    package let driver: LoadDriver
    package let workload: ScenarioWorkload
    package var tallies: [PoolTally] { workload.tallies }
    var isRouted: Bool { driver.lines.routes != nil }
    /// Nil for a pool that the cluster did not report on.
    private(set) var books: [Books?] = []
    /// True if no node replied after the last user.
    private(set) var isUnreachable = false
    private let requests: LoadRequests
    private let bounds: LoadDriver.Bounds
    /// The operator's connections.
    private let control: LoadDriver
    private var names: [String] { requests.pools }

    /// Between the agreement on the moment at which the crowd begins, and that moment.
    package static let leadMs: Int64 = 500

    package init(
        _ requests: LoadRequests, lines: LoadLines, control: LoadDriver,
        bounds: LoadDriver.Bounds = .init()
    ) {
        self.requests = requests
        self.bounds = bounds
        self.control = control
        driver = LoadDriver(lines)
        workload = ScenarioWorkload(requests)
    }

    /// One command for each pool, with the prefix `RAIN.` or `STOCK.`.
    private func commands(_ verb: String) -> [String] {
        zip(names, tallies).map { "\($1.pool.isSale ? "STOCK" : "RAIN").\(verb) \($0)" }
    }

    /// Creates the pools, waits until their slices are ready, and opens the users' connections.
    package func open() throws {
        let creations = zip(commands("CREATE"), tallies).map { command, tally in
            let pool = tally.pool
            let size =
                pool.isSale
                ? "UNITS \(pool.packets) PRICE \(pool.amountFen)"
                : "AMOUNT \(pool.amountFen) COUNT \(pool.packets) KIND \(pool.kind)"
            let takesLayout =
                isRouted && pool.hasAutomaticSlices && UserRoutes.isLarge(units: pool.packets)
            return "\(command) \(size) LIMIT \(pool.limit) "
                + (takesLayout ? "" : "SLICES \(pool.slices) ") + "DURABILITY \(pool.durability)"
        }
        _ = try control.require(creations)
        _ = try control.require(commands("WARM"))
        for (name, info) in zip(names, try control.require(commands("INFO")))
        where Self.books(info)?.packets != 0 {
            Console.note("downpour load: \(name) was used before: name another --prefix")
            throw Exit.failed
        }
        try driver.lines.open()
    }

    /// Sends every user at their time, and waits for the last replies.
    ///
    /// - Parameter replied: called with the time of each reply to a user.
    package func play(leadMs: Int64 = LoadRun.leadMs, replied: @escaping (UInt64) -> Void) throws {
        workload.startNs = LoadDriver.now() + UInt64(leadMs) * 1_000_000
        let startMs = Int64(Date().timeIntervalSince1970 * 1_000) + leadMs
        _ = try control.require(
            zip(commands("ALTER"), tallies).compactMap { command, tally in
                tally.pool.closesAfterNs.map {
                    "\(command) load CLOSES \(startMs + Int64($0 / 1_000_000))"
                }
            })
        workload.replied = replied
        driver.run(workload, bounds: bounds)
    }

    /// Asks what was granted, and closes the pools.
    func close() {
        _ = driver.lines.closeAll()
        let replies = control.send(commands("INFO"), bounds: LoadDriver.Bounds(spins: false))
        books = replies.map { $0.flatMap(Self.books) }
        isUnreachable = replies.allSatisfy { $0 == nil }
        if !isUnreachable { _ = control.send(commands("CLOSE")) }
    }

    static func books(_ info: LoadReply) -> Books? {
        if let packets = info.fields?["granted"], let fen = info.fields?["granted_fen"] {
            return Books(packets: packets, fen: fen, sold: 0)
        }
        guard let pending = info.fields?["pending"], let sold = info.fields?["sold"] else {
            return nil
        }
        return Books(packets: pending + sold, fen: 0, sold: sold)
    }

    /// The median time of a `PING` to a node.
    func roundTripNs() throws -> UInt64 {
        let times = try (0..<101).map { _ in
            let startNs = LoadDriver.now()
            _ = try control.require(["PING"])
            return LoadDriver.now() - startNs
        }
        return times.sorted()[times.count / 2]
    }
}

extension LoadDriver {
    /// Ends the command with the right exit code where the cluster refuses.
    package func require(_ commands: [String]) throws -> [LoadReply] {
        try zip(commands, send(commands)).map { command, reply in
            guard let reply else {
                Console.note("downpour load: no answer to \(command)")
                throw Exit.unreachable
            }
            guard reply.isError else { return reply }
            Console.note("downpour load: \(command): \(reply.explanation)")
            if reply.isTemporary { throw Exit.tryLater }
            let isDenied = ["NOPERM", "NOAUTH"].contains(reply.code)
            throw isDenied ? Exit.refused : Exit.failed
        }
    }
}
