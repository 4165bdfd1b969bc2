import EdgeMachine
import EdgeTypes
import Wallets

/// `WALLET.HOLDINFO`: asks the hold's shard, and then the store for a hold that has left memory.
public struct HoldFind: Procedure {
    private enum State { case askingShard, readingHold, readingHorizon }

    private let id: String
    private var state = State.askingShard

    public init(_ given: CommandArguments) { id = given.text("hold") ?? "" }

    public func start() -> ProcedureStep {
        .send(WalletCommand.holdSeek.declared, ["hold": Array(id.utf8)])
    }

    public mutating func resume(with answer: CoreAnswer) -> ProcedureStep {
        switch state {
        case .askingShard:
            guard answer == .body(.null) else { return .reply(answer.ofRead) }
            state = .readingHold
            return .readRows(FinanceQueries.hold(id))
        case .readingHold:
            guard let rows = answer.storedRows else { return .reply(answer.ofRead) }
            if let row = rows.first {
                return .reply(.body(FinanceQueries.holdInfo(Array(row.dropFirst()))))
            }
            state = .readingHorizon
            return .readRows(FinanceQueries.exportHorizon)
        case .readingHorizon:
            guard let rows = answer.storedRows else { return .reply(answer.ofRead) }
            let advice = FinanceQueries.exportedAdvice(rows)
            return .reply(.error(.noHold, "there is no hold \(id)\(advice)"))
        }
    }
}
