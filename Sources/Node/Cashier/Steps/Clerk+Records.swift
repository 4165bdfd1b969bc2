import EdgeMachine
import EdgeMemory
import EdgeTypes
import Procedures
import Wallets

/// Reads records, and changes them by compare-and-set.
extension Clerk {
    /// Reads a trade from its shard, or else from the store. `checked` is the entry that the store
    /// was known to have.
    private func lookUp(_ id: @autoclosure () -> String) throws -> (trade: Trade?, checked: UInt64)
    {
        try once {
            let value = try perform(.trade(.get(id: id()))).value
            guard let seen = value.storePosition else { return (Trade(value), 0) }
            var query = RowQuery(
                Trade.table, where: [("id", .equal, .text(id()))], order: "id", isDescending: false,
                limit: 1)
            query.seen = seen
            guard let row = try rows(query).first else { return (nil, seen.sequence) }
            guard let trade = Trade(row: row) else {
                throw Rejection(.tryAgain, "the store's row of trade \(id()) is damaged")
            }
            return (trade, seen.sequence)
        }
    }

    func load(_ id: String) throws -> Trade? { try lookUp(id).trade }

    func find(_ id: String) throws -> Trade {
        guard let trade = try load(id) else { throw Rejection.missing(id) }
        return trade
    }

    /// Nil also if the id is of another kind.
    func load<Record: TradeRecord>(_: Record.Type, _ id: @autoclosure () -> String) throws
        -> Record?
    {
        try once { try lookUp(id()).trade.flatMap { Record($0) } }
    }

    func find<Record: TradeRecord>(_ type: Record.Type, _ id: String) throws -> Record {
        guard let record = try load(type, id) else { throw Rejection.missing(id) }
        return record
    }

    /// An open case never leaves its shard's memory, so this needs no store.
    func openCase(_ id: String) throws -> CashierCase? {
        try once {
            try Trade(perform(.trade(.get(id: id))).value).flatMap {
                $0.isOpen ? CashierCase($0) : nil
            }
        }
    }

    func decode<Record: TradeRecord>(_: Record.Type, _ trade: Trade) throws -> Record {
        guard let record = Record(trade) else {
            throw Rejection(.tryAgain, "trade \(trade.id) is damaged")
        }
        return record
    }

    /// Writes a record. Nil if it has changed since `old` was read.
    func put<Record: TradeRecord>(
        _ new: Record, over old: Record?, checked: UInt64 = 0, keeping keptFen: Fen = 0
    ) throws -> Record? {
        func write() -> ProcedureStep {
            let (before, after) = (old?.trade, new.trade)
            precondition(before == nil || before?.id == after.id, "a record replaces another")
            guard before != after else { return .reply(.ok) }
            return .trade(
                .put(TradeChange(from: before, to: after), checked: checked, keptFen: keptFen))
        }
        return try once {
            guard case .body(let saved) = try perform(write()) else { return old }
            return try Trade(saved).map { try decode(Record.self, $0) }
        }
    }

    /// Adds a record, or returns the earlier one with its id.
    ///
    /// - Parameter keptFen: what must stay in the balance of the wallet that pays.
    @discardableResult
    func add<Record: TradeRecord>(_ new: Record, keeping keptFen: Fen = 0) throws -> Record {
        try insert(new, keeping: keptFen).record
    }

    /// As `add`, and says whether the record is new.
    func insert<Record: TradeRecord>(_ new: Record, keeping keptFen: Fen = 0) throws -> (
        record: Record, isNew: Bool
    ) {
        try once {
            var checked: UInt64 = 0
            while true {
                if let added = try put(new, over: nil, checked: checked, keeping: keptFen) {
                    return (added, true)
                }
                let found = try lookUp(new.id)
                if let known = found.trade { return (try decode(Record.self, known), false) }
                checked = found.checked
            }
        }
    }

    /// Changes a record, and starts over with its newest version if another procedure was quicker.
    @discardableResult
    func change<Record: TradeRecord>(_ known: Record, _ edit: (inout Record) -> Void) throws
        -> Record
    {
        try once {
            var new = known
            edit(&new)
            return try put(new, over: known) ?? change(Record.self, known.id, edit)
        }
    }

    @discardableResult
    func change<Record: TradeRecord>(
        _ type: Record.Type, _ id: String, _ edit: (inout Record) -> Void
    ) throws -> Record {
        try once {
            while true {
                let saved: Record? = try once {
                    let found = try lookUp(id)
                    guard let trade = found.trade else { throw Rejection.missing(id) }
                    let known = try decode(type, trade)
                    var new = known
                    edit(&new)
                    return try put(new, over: known, checked: found.checked)
                }
                if let saved { return saved }
            }
        }
    }
}

extension ProcedureStep {
    fileprivate static func trade(_ step: TradeStep) -> Self {
        .command(step.command, step.arguments)
    }
}
