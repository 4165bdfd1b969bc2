// Measures the grabs a second that one DownpourClient reaches. It creates a rain of its own at the
// node, lets a new user make each grab, and closes the rain.
import DownpourClient
import Foundation

let usage = """
    usage: downpour-client-bench HOST:PORT [GRABS [BATCH [TASKS [memory|journal|replicated]]]]
           downpour-client-bench HOST:PORT RAIN payments|queries (see bench/slow-calls)
    The defaults are 2000000 grabs, batches of 256, 16 tasks and memory. BATCH 1 uses single calls.
    DOWNPOUR_USER and DOWNPOUR_PASSWORD name an operator's account. DISCOVER=1 uses all nodes.
    """

func stop(_ message: String, status: Int32) -> Never {
    FileHandle.standardError.write(Data((message + "\n").utf8))
    exit(status)
}

/// Grabs once for each user, and returns the number of packets that were granted.
func grab(
    _ rain: String, users: Range<Int>, batchSize: Int, client: DownpourClient
) async throws -> Int {
    var granted = 0
    for first in stride(from: users.lowerBound, to: users.upperBound, by: batchSize) {
        if batchSize == 1 {
            let grab = try await client.call(.rainGrab(rain, user: String(first)))
            if grab.outcome == .granted { granted += 1 }
            continue
        }
        let commands = (first..<min(first + batchSize, users.upperBound)).map {
            Command.rainGrab(rain, user: String($0))
        }
        for result in await client.batch(commands) where try result.get().outcome == .granted {
            granted += 1
        }
    }
    return granted
}

func measure(_ arguments: [String]) async throws {
    func number(at index: Int, default value: Int) -> Int {
        guard index < arguments.count else { return value }
        guard let given = Int32(arguments[index]), given > 0 else { stop(usage, status: 64) }
        return Int(given)
    }
    if arguments.count == 3, ["payments", "queries"].contains(arguments[2]) {
        return try await Beside(
            address: arguments[0], rain: arguments[1], isPayments: arguments[2] == "payments"
        ).run()
    }
    guard (1...5).contains(arguments.count), !arguments[0].hasPrefix("-"),
        let durability = Durability(rawValue: arguments.count == 5 ? arguments[4] : "memory")
    else { stop(usage, status: 64) }
    let grabs = number(at: 1, default: 2_000_000)
    let (batchSize, tasks) = (number(at: 2, default: 256), number(at: 3, default: 16))

    let environment = ProcessInfo.processInfo.environment
    var configuration = DownpourClient.Configuration(
        nodes: [arguments[0]], username: environment["DOWNPOUR_USER"] ?? "default",
        password: environment["DOWNPOUR_PASSWORD"])
    configuration.discovers = environment["DISCOVER"] == "1"
    // The client's own queries of nodes and shards count too.
    configuration.maxPendingCommands = batchSize * tasks + 16
    let client = try DownpourClient(configuration)
    let rain = "bench-\(UInt32.random(in: 0 ... .max))"
    try await client.call(
        .rainCreate(
            rain, fen: Int64(grabs) * 100, count: grabs, options: .init(durability: durability)))
    try await client.call(.warm(.rain(rain)))

    let start = ContinuousClock.now
    let granted = try await withThrowingTaskGroup(of: Int.self) { group in
        for task in 0..<tasks {
            let users = (1 + grabs * task / tasks)..<(1 + grabs * (task + 1) / tasks)
            group.addTask {
                try await grab(rain, users: users, batchSize: batchSize, client: client)
            }
        }
        return try await group.reduce(0, +)
    }
    let seconds = (ContinuousClock.now - start) / .seconds(1)
    print(
        "\(Int(Double(grabs) / seconds)) grabs a second: \(granted) of \(grabs) granted, "
            + "\(tasks) tasks, batches of \(batchSize), \(durability)")
    try await client.call(.close(.rain(rain)))
    await client.close()
}

do { try await measure(Array(CommandLine.arguments.dropFirst())) } catch {
    stop("\(error)", status: 1)
}
