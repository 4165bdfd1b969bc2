import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools
import Wallets

/// Replaces an unopened or paused pool by a corrected one, so that at most one of them can ever grant.
///
/// It checks the successor, has the home name it and close the old pool, and creates it once the old
/// pool has closed empty and its escrow has returned. It never waits: while something is under way it
/// replies `unknown`, and a new attempt goes on from there. Rooms follow the successor by themselves.
public struct PoolReplace: Procedure {
    /// What the listener provides.
    public struct Listener: Sendable {
        let nowMs: @Sendable () -> UnixMs
        /// Checks a draft, and draws its seed.
        let define: @Sendable (PoolDraft) -> Result<PoolDefinition, PoolProblem>
        /// True if a person asks, and not a back end.
        public var isForStaff = false
        /// Gets the cause of an error, which the reply has no place for.
        public var rejected: @Sendable (PoolProblem) -> Void = { _ in }

        public init(
            nowMs: @escaping @Sendable () -> UnixMs,
            define: @escaping @Sendable (PoolDraft) -> Result<PoolDefinition, PoolProblem>
        ) { (self.nowMs, self.define) = (nowMs, define) }
    }

    private struct Plan {
        let old: PoolFacts
        let new: PoolDefinition
        /// The successor, if an earlier attempt has created it.
        var found: PoolFacts?
    }

    private enum State {
        case reading
        case choosingID(PoolFacts, revision: UInt8)
        case checkingGroup(Plan, revision: UInt8)
        case checkingFunds(Plan, revision: UInt8)
        case closing
        case findingSuccessor(PoolFacts, Text64)
        case checkingEscrow(Plan)
        case creating(Plan)
        case pausing(Plan)
    }

    /// A slice's clock may be this far ahead of the listener's.
    private static let clockSlackMs: Int64 = 2_000

    /// If true, it replies `ok` in place of its first change.
    public var onlyChecks = false
    /// The name under which the successor is created; by default the actor's.
    public var creator: Text64?
    private var state = State.reading
    private var hasClosed = false
    private let family: PoolFamily
    private let given: PoolArguments
    private let actor: Text64
    private let listener: Listener

    public init(_ family: PoolFamily, _ given: PoolArguments, actor: Text64, _ listener: Listener) {
        (self.family, self.given, self.actor, self.listener) = (family, given, actor, listener)
    }

    public func start() -> ProcedureStep { ask(.poolInfo, given.pool) }

    public mutating func resume(with answer: CoreAnswer) -> ProcedureStep {
        do throws(PoolProblem) {
            switch state {
            case .reading: return try read(answer)
            case .choosingID(let old, let revision): return try chose(revision, old, answer)
            case .checkingGroup(let plan, let revision):
                guard case .body(let group) = answer else { return failed(answer.ofRead) }
                guard group != .null else { throw .missing(group: plan.new.group?.name ?? "") }
                return checkFunds(plan, revision: revision)
            case .checkingFunds(let plan, let revision):
                return checkedFunds(plan, revision: revision, answer)
            case .closing:
                guard answer == .ok else { return .reply(answer) }
                // The terms may have been altered meanwhile, and a rival may have named the successor.
                (state, hasClosed) = (.reading, true)
                return start()
            case .findingSuccessor(let old, let name): return try found(name, old, answer)
            case .checkingEscrow(let plan):
                guard case .body(.map(let fields)) = answer else { return failed(answer) }
                return fields.contains(.init("balance", .integer(0)))
                    ? create(plan) : unfinished("its money has not returned yet")
            case .creating(let plan): return created(plan, answer)
            case .pausing(let plan):
                guard case .error(_, let text) = answer else { return done(plan) }
                return unfinished("'\(plan.new.name)' is not paused yet: \(text)")
            }
        } catch { return reject(error) }
    }

    // MARK: Before the old pool closes

    private mutating func read(_ answer: CoreAnswer) throws(PoolProblem) -> ProcedureStep {
        guard let old = PoolFacts(answer) else { return failed(answer.ofRead) }
        if let name = old.successor {
            (state, hasClosed) = (.findingSuccessor(old, name), true)
            return ask(.poolInfo, name)
        }
        guard !hasClosed else { return unfinished("its home has lost that change") }
        if let problem = old.replacementProblem(nowMs: listener.nowMs()) { throw problem }
        return probe(ReplaceCommand.revisions.lowerBound, old)
    }

    private mutating func probe(_ revision: UInt8, _ old: PoolFacts) -> ProcedureStep {
        state = .choosingID(old, revision: revision)
        return ask(.poolInfo, ReplaceCommand.successor(of: given.pool, revision: revision))
    }

    private mutating func chose(_ revision: UInt8, _ old: PoolFacts, _ answer: CoreAnswer)
        throws(PoolProblem) -> ProcedureStep
    {
        if PoolFacts(answer) != nil {
            guard revision < ReplaceCommand.revisions.upperBound else {
                throw PoolProblem("'\(given.pool)' has had \(revision) revisions; create another")
            }
            return probe(revision + 1, old)
        }
        guard Self.isMissing(answer) else { return failed(answer.ofRead) }
        let plan = try plan(ReplaceCommand.successor(of: given.pool, revision: revision), old)
        try checkTerms(plan)
        guard let group = plan.new.group?.name else { return checkFunds(plan, revision: revision) }
        state = .checkingGroup(plan, revision: revision)
        let info = Domain.draws.commands[Int(GroupCommand.info.rawValue)]
        return .send(info, [info.spec.arguments[0].name: Array(group.utf8)])
    }

    private mutating func checkFunds(_ plan: Plan, revision: UInt8) -> ProcedureStep {
        guard let funder = plan.new.funder else { return close(revision: revision) }
        state = .checkingFunds(plan, revision: revision)
        return Self.read(wallet: funder)
    }

    private mutating func checkedFunds(_ plan: Plan, revision: UInt8, _ answer: CoreAnswer)
        -> ProcedureStep
    {
        guard let funder = plan.new.funder else { preconditionFailure("no funder") }
        guard let wallet = PayingWallet(funder, answer) else { return failed(answer.ofRead) }
        let returningFen = plan.old.draft.funder == funder ? plan.old.draft.amountFen : 0
        guard let problem = wallet.problem(paying: plan.new.amountFen - returningFen) else {
            return close(revision: revision)
        }
        return reject(problem)
    }

    private mutating func close(revision: UInt8) -> ProcedureStep {
        precondition(!hasClosed)
        if onlyChecks { return .reply(.ok) }
        state = .closing
        return .send(
            ReplaceCommand.declared,
            [
                "id": given.pool.bytes, "kind": Array("\(family)".utf8),
                "revision": Array("\(revision)".utf8), "actor": actor.bytes,
            ])
    }

    // MARK: After it has a successor's name

    private mutating func found(_ name: Text64, _ old: PoolFacts, _ answer: CoreAnswer)
        throws(PoolProblem) -> ProcedureStep
    {
        let successor = PoolFacts(answer)
        guard successor != nil || Self.isMissing(answer) else { return failed(answer.ofRead) }
        if let problem = old.givenProblem { throw problem }
        guard old.isClosed else { return unfinished("not every slice has closed yet") }
        var plan = try plan(name, old)
        plan.found = successor
        // Creating a pool that exists only compares the two definitions.
        if successor != nil { return create(plan) }
        // A closed slice no longer has its entries. Those of a paused draw were counted before it
        // closed; for any other, only the time proves that it has had none.
        if old.draft.draw != nil, !old.isPaused,
            listener.nowMs() + Self.clockSlackMs >= old.draft.terms.opensMs
        {
            throw PoolProblem(
                .id, .entered, "its opening has come, so users may have entered; create another")
        }
        try checkTerms(plan)
        guard old.draft.funder != nil else { return create(plan) }
        state = .checkingEscrow(plan)
        return Self.read(wallet: WalletName(escrowOf: given.pool))
    }

    private mutating func create(_ plan: Plan) -> ProcedureStep {
        precondition(plan.old.isClosed, "both pools could open")
        precondition(!plan.old.hasGiven, "both pools would give units away")
        precondition(plan.old.successor == plan.new.name, "a pool would get a second successor")
        if onlyChecks, plan.found == nil { return .reply(.ok) }
        state = .creating(plan)
        return ask(.poolCreate, plan.new.name, .definition(plan.new, actor: creator ?? actor))
    }

    private mutating func created(_ plan: Plan, _ answer: CoreAnswer) -> ProcedureStep {
        if case .error(.exists, _) = answer {
            let text =
                "'\(given.pool)' is already replaced by '\(plan.new.name)', with other values"
            return .reply(.error(.exists, text + "; replace that one"))
        }
        guard answer == .ok else { return failed(answer) }
        if onlyChecks { return .reply(.ok) }
        guard plan.old.isPaused, plan.found?.wasEverPaused != true, plan.found?.isClosing != true
        else { return done(plan) }
        state = .pausing(plan)
        let stop = ShowStop.request(family, plan.new.name, for: plan.old.pausedIn, actor: actor)
        return .pools(stop.request, stop.payload)
    }

    // MARK: Rules

    private func plan(_ name: Text64, _ old: PoolFacts) throws(PoolProblem) -> Plan {
        let new = old.draft(named: name, given)
        if let problem = old.productProblem(of: new) { throw problem }
        return Plan(old: old, new: try listener.define(new).get())
    }

    private func checkTerms(_ plan: Plan) throws(PoolProblem) {
        let nowMs = listener.nowMs()
        if let problem = plan.new.problem(ifCreatedAtMs: nowMs) { throw problem }
        // A late repeat must not start a rain by surprise, and a pause needs time to follow.
        let opensAtOnce = plan.new.initial.resolved(from: nowMs).opensMs < nowMs + Self.clockSlackMs
        if opensAtOnce, given[.opensMs] == nil || plan.old.isPaused {
            throw PoolProblem(
                .opens, .atOnce, "'\(plan.new.name)' would open at once; give a later opening")
        }
        if let problem = PoolProblem.past(
            opensMs: plan.new.initial.opensMs, nowMs: nowMs, isStaff: listener.isForStaff)
        {
            throw problem
        }
    }

    // MARK: Steps and replies

    private static func isMissing(_ answer: CoreAnswer) -> Bool {
        if case .error(let code, _) = answer { code == .noRain || code == .noStock } else { false }
    }

    private static func read(wallet: WalletName) -> ProcedureStep {
        .send(WalletCommand.info.declared, ["wallet": Array(wallet.description.utf8)])
    }

    private func ask(_ operation: Operation, _ name: Text64, _ payload: Payload? = nil)
        -> ProcedureStep
    {
        let key = PoolKey.of(family, name)
        var request = Request(ticket: .unassigned, operation: operation, family: family, pool: key)
        if operation == .poolCreate { request.requestHash = RepeatedCreation.knownRetry }
        return .pools(request, payload)
    }

    private func done(_ plan: Plan) -> ProcedureStep {
        let outcome = Value.text(plan.found == nil ? "replaced" : "repeat")
        let id = Value.text(plan.new.name.description)
        return .reply(.body(.map([.init("outcome", outcome), .init("id", id)])))
    }

    private func reject(_ problem: PoolProblem) -> ProcedureStep {
        listener.rejected(problem)
        return failed(.error(problem.code, problem.text))
    }

    /// Once the old pool is closed, an error must not say that nothing was applied.
    private func failed(_ answer: CoreAnswer) -> ProcedureStep {
        guard hasClosed, case .error(let code, let text) = answer else { return .reply(answer) }
        // The escrow's money may still be on its way to the funder.
        if [.tryAgain, .unknown, .insufficient].contains(code) { return unfinished(text) }
        return .reply(
            .error(code, "'\(given.pool)' is closed, and its replacement has stopped: \(text)"))
    }

    private func unfinished(_ reason: String) -> ProcedureStep {
        let text = "'\(given.pool)' is closed, but its replacement is not finished (\(reason))"
        return .reply(.error(.unknown, text + "; repeat the replacement"))
    }
}
