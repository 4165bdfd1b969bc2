import DownpourClient

/// The Swift side of `bench/slow-calls`, with the rounds and the output of `Beside.java`.
struct Beside {
    let address: String
    let rain: String
    let isPayments: Bool

    func run() async throws {
        // The first round warms the rain and the node up.
        _ = try await round(false)
        var rates: [Double] = []
        for isShared in [true, false, false, true] { rates.append(try await round(isShared)) }
        print(Int(rates[0] + rates[3]) / 2, Int(rates[1] + rates[2]) / 2)
    }

    private func round(_ isShared: Bool) async throws -> Double {
        let edge = try DownpourClient(.init(nodes: [address]))
        let slow = isShared ? edge : try DownpourClient(.init(nodes: [address]))
        let slowCalls = Task {
            while true {
                Task { try await slow.call(slowCall) }
                try await Task.sleep(for: .milliseconds(33))
            }
        }
        let start = ContinuousClock.now
        let grabs = try await withThrowingTaskGroup(of: Int.self) { group in
            for _ in 0..<16 { group.addTask { try await grab(edge, until: start + .seconds(1.5)) } }
            return try await group.reduce(0, +)
        }
        let seconds = (ContinuousClock.now - start) / .seconds(1)
        slowCalls.cancel()
        for client in [edge, slow] { await client.close() }
        return Double(grabs) / seconds
    }

    private func grab(_ edge: DownpourClient, until end: ContinuousClock.Instant) async throws
        -> Int
    {
        let first = Int.random(in: 0..<(1 << 46))
        var count = 0
        while ContinuousClock.now < end {
            try await edge.call(.rainGrab(rain, user: String(first + count)))
            count += 1
        }
        return count
    }

    private var slowCall: Command<Reply> {
        let wallet = "user:\(UInt32.random(in: 0 ... .max))"
        return isPayments
            ? Command.paymentCreate(provider: "wx", fen: 100, for: .wallet(wallet)).untyped
            : Command.walletHistory(wallet).untyped
    }
}
