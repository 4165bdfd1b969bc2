import DownpourClient
import Hummingbird

/// Rains of red packets that a host pays for. What no viewer grabs goes back to the host's wallet.
struct ShowRains: Sendable {
    struct Terms: Sendable {
        let fen: Int64
        let count: Int64
        let limit: Int64
        let countdownSeconds: Int64
        /// How long it is open.
        let seconds: Int64
        /// The rounds of its draw, which share `seconds`; nil for first come, first served.
        var rounds: Int64?
    }

    private struct Progress: Encodable {
        let state: String
        let amount: Int64
        let count: Int
        let granted: Int
        let grantedAmount: Int64
        let returnedAmount: Int64
        let opensAt: Int64?
        let closesAt: Int64?
    }

    private static let closeJob = "show-rain-close"
    private static let maxFen: Int64 = 100_000_000
    private static let maxPackets: Int64 = 100_000

    let platform: Platform

    func register(in registry: inout Registry) {
        registry.routes.post("/v1/shows/{id}/rains", create)
        registry.routes.get("/v1/shows/{id}/rains/{rain}", progress)
        registry.onJob(Self.closeJob, close)
    }

    /// How the ids of a show's rains begin.
    static func prefix(of show: Show) -> String { "show-\(show.id)-" }

    /// Has a rain closed a few seconds after it has ended.
    func scheduleClose(of id: String, endingInMs lengthMs: Int64) async throws {
        try await platform.database.write {
            try Jobs.add(
                Self.closeJob, key: id, dueMs: platform.clock.nowMs + lengthMs + 5_000, in: $0)
        }
    }

    private func close(_ id: String) async throws {
        let round: DrawRound?
        do {
            let rain = try await platform.edge.call(.rainInfo(id))
            round = rain.opensMs == ShowPools.neverMs ? nil : rain.round
        } catch {
            // There is no rain if the wallet did not cover it.
            guard error.code == .noRain else { throw error }
            return
        }
        // Closing would cancel a round that was extended or paused.
        if let round, !round.isLast || round.state != .drawn {
            let leftMs = max(0, (round.drawsAtMs ?? 0) - MarketClock.systemMs)
            return try await scheduleClose(of: id, endingInMs: leftMs)
        }
        try await platform.edge.call(.close(.rain(id)))
    }

    private func progress(_ call: Call) async throws -> Response {
        let show = try await call.ownShow()
        let id = try call.path("rain").text(1...64)
        let missing = Problem(.notFound, "not-found", "the show has no such rain")
        guard id.hasPrefix(Self.prefix(of: show)) else { throw missing }
        let rain: RainInfo
        do { rain = try await platform.edge.call(.rainInfo(id)) } catch {
            guard error.code == .noRain || error.code == .badArgument else { throw error }
            throw missing
        }
        return try .json(
            Progress(
                state: rain.state.rawValue, amount: rain.fen, count: rain.count,
                granted: rain.granted, grantedAmount: rain.grantedFen,
                returnedAmount: rain.returnedFen, opensAt: rain.opensMs, closesAt: rain.closesMs))
    }

    private func create(_ call: Call) async throws -> Response {
        let show = try await call.ownShow()
        let key = try call.header("Idempotency-Key").text(1...64)
        let body = try await call.body(
            "amount", "count", "limit", "countdown", "seconds", "draw", "rounds")
        let seconds = try body["seconds"].optional?.integer(5...300) ?? 30
        let drawSeconds = try body["draw"].optional?.integer(5...600)
        let rounds = try body["rounds"].optional?.integer(1...10) ?? 1
        guard body[drawSeconds == nil ? "rounds" : "seconds"].optional == nil else {
            throw Problem.invalid("draw", "is needed with rounds, and replaces seconds")
        }
        let terms = Terms(
            fen: try body["amount"].integer(1...Self.maxFen),
            count: try body["count"].integer(1...Self.maxPackets),
            limit: try body["limit"].optional?.integer(1...10) ?? 1,
            countdownSeconds: try body["countdown"].optional?.integer(0...300) ?? 10,
            seconds: drawSeconds.map { $0 * rounds } ?? seconds,
            rounds: drawSeconds == nil ? nil : rounds)
        guard terms.count >= rounds else {
            throw Problem.invalid("count", "must be at least 1 for each of the \(rounds) rounds")
        }
        guard terms.fen >= terms.count else {
            throw Problem.invalid("amount", "must be at least 1 fen for each packet")
        }
        guard show.state == .live else {
            throw Problem.conflict("not-live", "show \(show.id) is not live")
        }
        try await call.limit("rain", by: String(show.host), to: 10, per: .seconds(60))
        return try await .json(["id": start(terms, in: show, key: key)], status: .created)
    }

    /// Returns the rain's id. A second call with the same key pays nothing.
    @discardableResult
    func start(_ terms: Terms, in show: Show, key: String) async throws -> String {
        let id = Self.prefix(of: show) + Crypto.digest("\(show.room) \(key)").prefix(24)
        let lengthMs = (terms.countdownSeconds + terms.seconds) * 1_000
        // The job comes first, so that the money returns even if this copy dies.
        try await scheduleClose(of: id, endingInMs: lengthMs)
        var options = PoolOptions(opensMs: ShowPools.neverMs, limit: Int(terms.limit))
        (options.room, options.requiredTag) = (show.room, platform.showTag)
        options.maker = .shop
        if let rounds = terms.rounds {
            options.draw = Draw(round: .seconds(terms.seconds / rounds), rounds: Int(rounds))
        }
        do {
            _ = try await platform.edge.call(
                .rainCreate(
                    id, fen: terms.fen, count: Int(terms.count), from: show.hostWallet,
                    options: options))
        } catch {
            if error.code == .insufficient {
                let detail = "your wallet has less than \(terms.fen) fen; top it up"
                throw Problem(.init(code: 402), "insufficient", detail)
            }
            // A retry may find the rain closed.
            guard error.code == .exists || error.code == .mismatch else { throw error }
        }
        try await ShowPools.open(.rain(id), in: show.room, platform) {
            try await setTimes(of: id, terms)
        }
        return id
    }

    private func setTimes(of id: String, _ terms: Terms) async throws {
        let opensMs = MarketClock.systemMs + terms.countdownSeconds * 1_000
        // A draw's rounds begin when the edge has the time, which may be later. The job closes it.
        let closesMs = terms.rounds == nil ? opensMs + terms.seconds * 1_000 : nil
        do {
            try await platform.edge.call(
                .rainAlter(id, opensMs: opensMs, closesMs: closesMs, request: "start"))
        } catch {
            // The times of a retry differ from those of the first attempt.
            if error.code == .mismatch { return }
            guard error.code == .badArgument else { throw error }
            throw Problem.conflict("ended", "this rain has ended; start another with a new key")
        }
    }
}
