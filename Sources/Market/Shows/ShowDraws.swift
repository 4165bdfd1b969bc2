import DownpourClient
import Hummingbird

/// Lets a host watch the draws of a show's rains and sales, and decide when a round ends.
struct ShowDraws: Sendable {
    private struct Status: Encodable {
        let state: String
        let round: Int?
        let entrants: Int
        let drawsAt: Int64?
    }

    /// A sale has a SKU for each variant, and their draws move together.
    private enum Subject {
        case rain(String)
        case sale(skus: [String])

        var pools: [Pool] {
            switch self {
            case .rain(let id): [.rain(id)]
            case .sale(let skus): skus.map { .stock($0) }
            }
        }
    }

    let platform: Platform

    func register(in registry: inout Registry) {
        registry.routes.get("/v1/shows/{id}/draws/{draw}") { try await status(of: subject($0)) }
        registry.routes.post("/v1/shows/{id}/draws/{draw}", move)
    }

    private func subject(_ call: Call) async throws -> Subject {
        let show = try await call.ownShow()
        let name = try call.path("draw").text(1...64)
        if name.hasPrefix(ShowRains.prefix(of: show)) { return .rain(name) }
        if let id = Int64(name) {
            let rows = try await platform.database.readLatest { try Sale.rows(of: id, in: $0) }
            if rows[0].room == show.room, rows[0].draw != nil {
                return .sale(skus: rows.map(\.sku))
            }
        }
        throw Self.missing
    }

    private static var missing: Problem {
        Problem(.notFound, "not-found", "the show has no such draw")
    }

    private func rounds(of subject: Subject) async throws -> [DrawRound] {
        var rounds: [DrawRound?] = []
        do throws(DownpourError) {
            switch subject {
            case .rain(let id): rounds = [try await platform.edge.call(.rainInfo(id)).round]
            case .sale(let skus):
                for sku in skus {
                    rounds.append(try await platform.edge.call(.stockInfo(sku)).round)
                }
            }
        } catch {
            guard [.noRain, .noStock, .badArgument].contains(error.code) else { throw error }
            throw Self.missing
        }
        return rounds.compactMap { $0 }
    }

    private func status(of subject: Subject) async throws -> Response {
        let rounds = try await rounds(of: subject)
        let slowest =
            rounds.first { $0.state == .entering } ?? rounds.first { $0.state != .drawn }
            ?? rounds.first
        return try .json(
            Status(
                state: slowest?.state.rawValue ?? "closed", round: slowest?.number,
                entrants: rounds.reduce(0) { $0 + $1.entrants }, drawsAt: slowest?.drawsAtMs))
    }

    /// Extends a round, or draws it now. A retry with the same key completes a call that failed midway.
    private func move(_ call: Call) async throws -> Response {
        let subject = try await subject(call)
        let key = String(Crypto.digest(try call.header("Idempotency-Key").text(1...64)).prefix(32))
        let body = try await call.body("round", "extend")
        let round = Int(try body["round"].integer(1...999_999))
        let seconds = try body["extend"].optional?.integer(1...3_600)
        try await call.limit("draw", by: String(call.user().id), to: 60, per: .seconds(60))
        var rejections: [String] = []
        for pool in subject.pools {
            let command: Command<Void> =
                seconds.map { .drawExtend(pool, by: .seconds($0), round: round, request: key) }
                ?? .drawNow(pool, round: round, request: key)
            do {
                try await platform.edge.call(command)
            } catch {
                if error.code == .noRain || error.code == .noStock { throw Self.missing }
                guard error.code == .badArgument || error.code == .mismatch else { throw error }
                rejections.append(error.message)
            }
        }
        guard rejections.count < subject.pools.count else {
            throw Problem.conflict("round-not-open", rejections[0])
        }
        if seconds == nil, case .rain(let id) = subject {
            try await ShowRains(platform: platform).scheduleClose(of: id, endingInMs: 0)
        }
        return try await status(of: subject)
    }
}
