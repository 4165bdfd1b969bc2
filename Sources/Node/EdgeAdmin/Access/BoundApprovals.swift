import Authentication
import EdgeBus
import EdgeServer
import EdgeTypes
import EdgeWire
import HTTPTypes
import NodeRuntime
import Pools
import Wallets

/// Applies `RainJudge` to the requests of staff, with the terms and prize values that shard 0 keeps.
struct BoundApprovals {
    /// What a change needs from the caller.
    struct Verdict {
        /// What counts against the limit, as `AdminAmounts` gives it; nil if the change is free.
        var fen: Fen?
        /// True if the terms that result are the approved ones from now on.
        var approvesResult = true
        /// The terms that still bind a successor.
        var inherited: (fen: Fen, terms: PoolTerms)?
    }

    private let runner: NodeRunner
    private let limits: AdminLimits
    private var isKept: Bool { runner.options.adminAccounts != nil }

    init(_ runner: NodeRunner) { (self.runner, limits) = (runner, AdminLimits(runner)) }

    /// What a new rain counts with.
    func fen(creating draft: PoolDraft) async throws -> Fen {
        guard draft.tiers.contains(where: { !$0.prize.isEmpty }) else { return draft.amountFen }
        return Self.fen(RainJudge.stake(of: draft, prizeFen: try await prizeFen()), countedFen: 0)
    }

    /// Runs a change of a rain within the caller's limit, or with an approval.
    func run(
        _ change: RainJudge.Change, of rain: Text64,
        _ command: (_ round: Int64?) async throws -> CoreAnswer
    ) async throws -> CoreAnswer {
        let (verdict, facts) = try await judge(change, of: rain)
        // A change stays counted even if it fails, so a slip of the date is found first.
        if case .alter(let given) = change, verdict.fen != nil, let facts,
            let past = PoolProblem.past(
                alteringOpening: given[.opensMs], from: facts.draft.terms.opensMs, of: facts.maker,
                isStaff: true, nowMs: nowMs)
        {
            throw AdminProblem(past)
        }
        // Several requests that were judged in one round must not end the next ones.
        let round = (facts?.draft.draw?.rounds ?? 1) > 1 ? facts?.round?.number : nil
        let answer = try await limits.run(
            rain: rain, terms: .change, amount: { verdict.fen }, { try await command(round) })
        if case .alter = change, answer == .ok { await approve(rain, after: verdict) }
        return answer
    }

    /// - Returns: also the rain as it was judged. Tokens and people without a limit are not judged.
    func judge(_ change: RainJudge.Change, of name: Text64) async throws -> (Verdict, PoolFacts?) {
        guard let person = AdminCaller.current.account?.name, limits.limitFen() != nil else {
            return (Verdict(), nil)
        }
        let rain = try await AdminPools.facts(.rain, name, runner)
        var judge = RainJudge(rain, prizeFen: try await prizeFen(), nowMs: nowMs)
        judge.approved = try await bind(name, fen: rain.draft.amountFen, to: judge.approved)
        guard let stake = judge.stake(of: change) else {
            let new = judge.result(of: change)
            // A replacement that must fail has not been judged, so it binds nothing.
            guard new.problem == nil, !rain.isClosing else {
                return (Verdict(approvesResult: false), rain)
            }
            // Another request may be the one that creates the successor, so its own limit binds it.
            let terms = PoolTerms(opensMs: judge.approved.opensMs, limit: 0)
            return (Verdict(approvesResult: false, inherited: (new.amountFen, terms)), rain)
        }
        // A rain counts once for each person. An earlier attempt may have passed the counts on.
        let countedFen = try await limits.countedRains(of: person)
            .filter { $0.rain == name || $0.rain == rain.successor }.reduce(0) { $0 + $1.fen }
        return (Verdict(fen: Self.fen(stake, countedFen: countedFen)), rain)
    }

    /// Call it after a change of the terms. If it fails, the earlier terms go on binding the rain.
    func approve(_ rain: Text64, after verdict: Verdict) async {
        guard verdict.approvesResult, isKept else { return }
        _ = try? await limits.ask(.staffUnbind, ["rain": "\(rain)"])
    }

    /// Call it before a rain is created. A replacement that has failed may have bound its name.
    func forgetTerms(ofNew name: Text64) async {
        guard isKept else { return }
        do { try await AdminPools.require(name, .rainInfo, runner) } catch {
            guard (error as? AdminProblem)?.status == .notFound else { return }
            await approve(name, after: Verdict())
        }
    }

    /// Binds the successor of a free replacement before it exists, and so before it can be altered.
    func bindSuccessor(of old: PoolFacts, after verdict: Verdict) async throws {
        guard let (fen, terms) = verdict.inherited, old.successor == nil else { return }
        for revision in ReplaceCommand.revisions {
            let name = ReplaceCommand.successor(of: old.draft.name, revision: revision)
            do {
                try await AdminPools.require(name, .rainInfo, runner)
            } catch let problem as AdminProblem where problem.status == .notFound {
                // An earlier attempt with other values may have bound this name.
                await approve(name, after: Verdict())
                _ = try await bind(name, fen: fen, to: terms)
                return
            }
        }
    }

    private var nowMs: UnixMs { runner.shared.time.now().wallMs }

    private static func fen(_ stake: RainJudge.Stake, countedFen: Fen) -> Fen {
        switch stake {
        case .fen(let fen): max(0, fen - countedFen)
        case .unknown: AdminAmounts.unknownFen
        }
    }

    /// Returns the terms that bind the rain. These are the given ones unless it has earlier ones.
    private func bind(_ rain: Text64, fen: Fen, to terms: PoolTerms) async throws -> PoolTerms {
        guard isKept else { return terms }
        let kept = try await limits.ask(
            .staffBind,
            [
                "rain": "\(rain)", "fen": "\(fen)", "opens": "\(terms.opensMs)",
                "limit": "\(terms.limit)",
            ])
        return PoolTerms(
            opensMs: kept.number("opens"), limit: UInt32(clamping: kept.number("limit")))
    }

    /// The values that another person has set.
    private func prizeFen() async throws -> [String: Fen] {
        let person = AdminCaller.current.account?.name
        let prizes = try await AdminPrizes(runner: runner).list().filter { $0.actor != person }
        return Dictionary(prizes.map { ($0.prize, $0.fen) }) { first, _ in first }
    }
}
