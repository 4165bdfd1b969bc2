import EdgeTypes
import Procedures

/// Carries out the steps of one procedure. It is a class, so that no step copies the procedure.
final class ProcedureRun {
    private let coordinator: Coordinator
    private var procedure: any Procedure
    private var then: (CoreAnswer) -> Void

    init(
        _ procedure: any Procedure, on coordinator: Coordinator,
        then: @escaping (CoreAnswer) -> Void
    ) {
        self.procedure = procedure
        self.coordinator = coordinator
        self.then = then
    }

    func start() { perform(procedure.start()) }

    private func resume(_ answer: CoreAnswer) {
        let next = procedure.resume(with: answer)
        perform(next)
    }

    private func perform(_ step: ProcedureStep) {
        switch step {
        case .command(let command, let given): coordinator.run(command, given, then: resume)
        case .pools(let request, let payload): coordinator.ask(request, payload, then: resume)
        case .room(let call): coordinator.ask(call, then: resume)
        case .read(let query, let reply): coordinator.read(query, reply: reply, then: resume)
        case .provider(let call, let trade): coordinator.ask(call, trade, then: resume)
        case .turn(let trade):
            coordinator.takeTurn(for: trade) { [self] answer, done in
                let finish = then
                then = {
                    done()
                    finish($0)
                }
                resume(answer)
            }
        case .reply(let answer): then(answer)
        }
    }
}
