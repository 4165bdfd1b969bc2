import EdgeTypes

/// A procedure that is written as a step and what follows from its reply.
public struct Flow: Procedure {
    private let step: ProcedureStep
    private let next: @Sendable (CoreAnswer) -> Flow

    /// `next` also gets the step's errors.
    init(_ step: ProcedureStep, next: @escaping @Sendable (CoreAnswer) -> Flow) {
        (self.step, self.next) = (step, next)
    }

    /// An error of the step ends the flow.
    init(_ step: ProcedureStep, body: @escaping @Sendable (Value) -> Flow) {
        self.init(step, next: { if case .body(let value) = $0 { body(value) } else { .reply($0) } })
    }

    init(_ procedure: some Procedure, at step: ProcedureStep) {
        self.init(
            step,
            next: { answer in
                var procedure = procedure
                let step = procedure.resume(with: answer)
                return Flow(procedure, at: step)
            })
    }

    static func reply(_ answer: CoreAnswer) -> Flow {
        Flow(.reply(answer), next: { _ in preconditionFailure("the flow is over") })
    }

    static func fail(_ code: ErrorCode, _ text: String) -> Flow { .reply(.error(code, text)) }

    /// Goes on with the flow's reply, which may be an error.
    func then(_ more: @escaping @Sendable (CoreAnswer) -> Flow) -> Flow {
        if case .reply(let answer) = step { return more(answer) }
        return Flow(step, next: { next($0).then(more) })
    }

    public func start() -> ProcedureStep { step }

    public mutating func resume(with answer: CoreAnswer) -> ProcedureStep {
        self = next(answer)
        return step
    }
}
