import CapacitySimulator
import EdgeTypes
import Foundation

/// A scenario's users at a live cluster, in pools of their own.
final class LoadRun {
    /// What the cluster says it granted in a pool, and for a sale how many units are paid.
    struct Books {
        let packets: Int64
        let fen: Fen
        let sold: Int64
    }

    let driver: LoadDriver
    private(set) var tallies: [PoolTally]
    /// Nil for a pool that the cluster did not report on.
    private(set) var books: [Books?] = []
    /// Room events that got an error or no reply.
    private(set) var failedEvents = 0
    /// True if no node replied after the last user.
    private(set) var isUnreachable = false
    private let requests: LoadRequests
    private let lines: LoadLines
    /// The operator's connections.
    private let control: StormLines
    private var names: [String] { requests.pools }

    /// Between the agreement on the moment at which the crowd begins, and that moment.
    static let leadMs: Int64 = 500

    init(
        _ requests: LoadRequests, lines: LoadLines, control: StormLines,
        bounds: LoadDriver.Bounds = .init()
    ) {
        self.requests = requests
        self.lines = lines
        self.control = control
        driver = LoadDriver(requests, lines, bounds: bounds)
        tallies = requests.scenario.pools.map { PoolTally($0) }
    }

    /// One command for each pool, with the prefix `RAIN.` or `STOCK.`.
    private func commands(_ verb: String) -> [String] {
        zip(names, tallies).map { "\($1.pool.isSale ? "STOCK" : "RAIN").\(verb) \($0)" }
    }

    /// Creates the pools, waits until their slices are ready, and opens the users' connections.
    func open() throws {
        let creations = zip(commands("CREATE"), tallies).map { command, tally in
            let pool = tally.pool
            let size =
                pool.isSale
                ? "UNITS \(pool.packets) PRICE \(pool.amountFen)"
                : "AMOUNT \(pool.amountFen) COUNT \(pool.packets) KIND \(pool.kind)"
            return "\(command) \(size) LIMIT \(pool.limit) SLICES \(pool.slices) "
                + "DURABILITY \(pool.durability)"
        }
        _ = try require(creations)
        _ = try require(commands("WARM"))
        for (name, info) in zip(names, try require(commands("INFO")))
        where Self.books(info)?.packets != 0 {
            Console.note("downpour load: \(name) was used before: name another --prefix")
            throw Exit.failed
        }
        try lines.open()
    }

    /// Sends every user at their time, and waits for the last replies.
    ///
    /// - Parameter replied: called with the time of each reply to a user.
    func play(leadMs: Int64 = LoadRun.leadMs, replied: (UInt64) -> Void) throws {
        let startNs = StormLines.now() + UInt64(leadMs) * 1_000_000
        let startMs = Int64(Date().timeIntervalSince1970 * 1_000) + leadMs
        _ = try require(
            zip(commands("ALTER"), tallies).compactMap { command, tally in
                tally.pool.closesAfterNs.map {
                    "\(command) load CLOSES \(startMs + Int64($0 / 1_000_000))"
                }
            })
        let arrivals = requests.arrivals
        driver.run(startNs: startNs) { job, reply, nowNs in
            guard job.kind != .roomEvent else {
                return failedEvents += reply?.isError == false ? 0 : 1
            }
            let arrival = arrivals[Int(job.number)]
            guard job.kind == .user else {
                return tallies[Int(arrival.pool)].notePayment(reply, attempts: job.attempts)
            }
            tallies[Int(arrival.pool)].note(
                reply, attempts: job.attempts, meantNs: startNs + arrival.sendNs, atNs: nowNs)
            replied(nowNs)
        }
    }

    /// Asks what was granted, and closes the pools.
    func close() {
        _ = lines.closeAll()
        let replies = ask(commands("INFO"), patienceNs: 15_000_000_000)
        books = replies.map { $0.flatMap(Self.books) }
        isUnreachable = replies.allSatisfy { $0 == nil }
        if !isUnreachable { _ = ask(commands("CLOSE")) }
    }

    private static func books(_ info: RESPReply) -> Books? {
        if let packets = info["granted"], let fen = info["granted_fen"] {
            return Books(packets: packets, fen: fen, sold: 0)
        }
        guard let pending = info["pending"], let sold = info["sold"] else { return nil }
        return Books(packets: pending + sold, fen: 0, sold: sold)
    }

    /// The median time of a `PING` to a node.
    func roundTripNs() throws -> UInt64 {
        let times = try (0..<101).map { _ in
            let startNs = StormLines.now()
            _ = try require(["PING"])
            return StormLines.now() - startNs
        }
        return times.sorted()[times.count / 2]
    }

    private func ask(_ commands: [String], patienceNs: UInt64 = StormLines.patienceNs)
        -> [RESPReply?]
    {
        var replies = [RESPReply?](repeating: nil, count: commands.count)
        control.closedLoop(commands, patienceNs: patienceNs) { place, reply in
            replies[place] = reply
        }
        _ = control.abandon()
        return replies
    }

    /// Ends the command with the right exit code where the cluster refuses.
    private func require(_ commands: [String]) throws -> [RESPReply] {
        try zip(commands, ask(commands)).map { command, reply in
            guard let reply else {
                Console.note("downpour load: no answer to \(command)")
                throw Exit.unreachable
            }
            guard reply.isError else { return reply }
            Console.note("downpour load: \(command): \(reply.text)")
            if reply.saysTryAgain { throw Exit.tryLater }
            let isDenied = ["NOPERM ", "NOAUTH "].contains { reply.text.hasPrefix($0) }
            throw isDenied ? Exit.refused : Exit.failed
        }
    }
}
