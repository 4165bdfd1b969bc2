import EdgeMachine
import EdgeTypes
import Wallets

extension ProcedureStep {
    /// Reads the store. The procedure gets the result as `CoreAnswer.storedRows`.
    public static func readRows(_ query: RowQuery) -> ProcedureStep {
        .read(query) { rows in .body(.array(rows.map { .array($0.map(\.replyValue)) })) }
    }
}

extension CoreAnswer {
    /// The rows of a `ProcedureStep.readRows`; nil if the store could not be read.
    public var storedRows: [[Projection.Cell]]? {
        guard case .body(.array(let rows)) = self else { return nil }
        return rows.map { row in
            guard case .array(let values) = row else { return [] }
            return values.map { value in
                if case .text(let text) = value { return .text(text) }
                if case .integer(let number) = value { return .integer(number) }
                return .null
            }
        }
    }
}
