import EdgeMachine
import EdgeMemory
import EdgeTypes
import Procedures
import Wallets

/// A procedure that is written as a plain function of a `Clerk`.
///
/// The function runs until it needs a reply that it does not have, and runs again from its start
/// once that has arrived. Its earlier steps then return their recorded replies. So it must depend
/// only on those and on its arguments, and must catch only `Rejection`: never use `try?` on a step.
public struct CashierProcedure: Procedure {
    private let cashier: Cashier
    private let body: @Sendable (Clerk) throws -> CoreAnswer
    private var history: [Clerk.Entry] = []
    private var step = ProcedureStep.reply(.ok)

    init(_ cashier: Cashier, _ body: @escaping @Sendable (Clerk) throws -> CoreAnswer) {
        (self.cashier, self.body) = (cashier, body)
        replay()
    }

    public func start() -> ProcedureStep { step }

    public mutating func resume(with answer: CoreAnswer) -> ProcedureStep {
        if case .reply = step { preconditionFailure("the procedure is over") }
        history.append(.reply(answer))
        replay()
        return step
    }

    private mutating func replay() {
        let clerk = Clerk(cashier, history: exchange(&history, with: []))
        do {
            step = .reply(try clerk.attempt { try body(clerk) }.answer)
            precondition(clerk.awaited == nil, "a procedure has ignored a step")
        } catch {
            guard let awaited = clerk.awaited else {
                preconditionFailure("not a Rejection: \(error)")
            }
            step = awaited
        }
        precondition(clerk.position == clerk.history.count, "a procedure is not deterministic")
        history = clerk.history
    }
}

/// The error of a step, or the one with which a procedure replies.
struct Rejection: Error {
    let code: ErrorCode
    let text: String
    /// True if only a limit of calls was in the way. The provider is not silent then.
    var isBusy = false
    /// True if the provider has failed the whole account, which gets one case for that.
    var isOfAccount = false
    /// True if the provider fails one payee's payouts, and not those of others.
    var isOfPayee = false
    /// True if a frozen wallet is in the way, and not a case.
    var isOfFrozenWallet = false

    init(_ code: ErrorCode, _ text: String) { (self.code, self.text) = (code, text) }

    var answer: CoreAnswer { .error(code, text) }
    /// True if no retry can succeed.
    var isFinal: Bool { [.badArgument, .mismatch, .noOrder].contains(code) }

    static func missing(_ id: String) -> Self {
        Self(.noOrder, "there is no payment, refund or payout \(id)")
    }

    static func missing(order: String) -> Self { Self(.noOrder, "there is no order \(order)") }
}

extension Result<CoreAnswer, Rejection> {
    var answer: CoreAnswer {
        switch self {
        case .success(let answer): answer
        case .failure(let rejection): rejection.answer
        }
    }
}

/// One run of a `CashierProcedure`. The cashier's rules are its extensions.
final class Clerk {
    fileprivate enum Entry: Sendable {
        case reply(CoreAnswer)
        /// Replaces the entries of a `once` that has ended.
        case result(depth: Int, any Sendable)
        case rejection(depth: Int, Rejection)
    }

    private struct Waiting: Error {}

    let cashier: Cashier
    fileprivate var history: [Entry]
    fileprivate var position = 0
    fileprivate var awaited: ProcedureStep?
    private var depth = 0

    fileprivate init(_ cashier: Cashier, history: consuming [Entry]) {
        self.cashier = cashier
        self.history = history
    }

    /// Carries a step out.
    ///
    /// - Throws: `Rejection` if its reply is an error.
    @discardableResult
    func perform(_ step: @autoclosure () -> ProcedureStep) throws -> CoreAnswer {
        precondition(awaited == nil, "a procedure has ignored a step")
        if position == history.count {
            let next = step()
            guard case .reply(let answer) = next else {
                awaited = next
                throw Waiting()
            }
            history.append(.reply(answer))
        }
        guard case .reply(let answer) = history[position] else {
            preconditionFailure("a procedure is not deterministic")
        }
        position += 1
        if case .error(let code, let text) = answer { throw Rejection(code, text) }
        return answer
    }

    /// Records the result of `body`, so that later runs skip it. This keeps a run short, however many
    /// steps lie behind it. `body` must not change a variable outside itself.
    @discardableResult
    func once<Output: Sendable>(_ body: () throws -> Output) throws -> Output {
        if let recorded = try recordedResult() {
            guard let output = recorded as? Output else {
                preconditionFailure("a procedure is not deterministic")
            }
            return output
        }
        let start = position
        depth += 1
        defer { depth -= 1 }
        do {
            let output = try body()
            replaceEntries(from: start, with: .result(depth: depth - 1, output))
            return output
        } catch {
            if let rejection = rejection(in: error) {
                replaceEntries(from: start, with: .rejection(depth: depth - 1, rejection))
            }
            throw error
        }
    }

    private func recordedResult() throws -> (any Sendable)? {
        guard position < history.count else { return nil }
        switch history[position] {
        case .result(let level, let output) where level == depth:
            position += 1
            return .some(output)
        case .rejection(let level, let rejection) where level == depth:
            position += 1
            throw rejection
        case .reply, .result, .rejection: return nil
        }
    }

    private func replaceEntries(from start: Int, with entry: Entry) {
        precondition(position == history.count, "a procedure is not deterministic")
        while history.count > start + 1 { history.removeLast() }
        if history.count > start { history[start] = entry } else { history.append(entry) }
        position = start + 1
    }

    /// Most errors are `Waiting`, and pass many callers. This spares them a cast in each.
    private func rejection(in error: any Error) -> Rejection? {
        awaited == nil ? error as? Rejection : nil
    }

    func attempt<Output>(_ body: () throws -> Output) throws -> Result<Output, Rejection> {
        do { return .success(try body()) } catch {
            guard let rejection = rejection(in: error) else { throw error }
            return .failure(rejection)
        }
    }

    /// Nil if `body` is rejected. It is for work that a later check takes up again.
    @discardableResult
    func ifPossible<Output>(_ body: () throws -> Output) throws -> Output? {
        do { return try body() } catch is Rejection { return nil }
    }

    /// For steps that change nothing, whose lost reply only means "try again".
    func reading<Output>(_ body: () throws -> Output) throws -> Output {
        do { return try body() } catch let rejection as Rejection where rejection.code == .unknown {
            throw Rejection(.tryAgain, rejection.text)
        }
    }

    /// Carries out a procedure of another module.
    func run(_ start: some Procedure) throws -> CoreAnswer {
        try once {
            var (procedure, step) = (start, start.start())
            while true {
                if case .reply = step { return try perform(step) }
                step = procedure.resume(with: try attempt { try perform(step) }.answer)
            }
        }
    }
}
