import EdgeTypes

/// The fields of corrections of sales, written from protocol 16 on.
extension JournalCodec {
    static func write(_ offer: Offer, to sink: inout some JournalFieldSink) {
        sink.integer(offer.priceFen)
        sink.integer(offer.holdMs)
    }

    static func readOffer(_ reader: inout JournalFieldReader) -> Offer? {
        let offer = Offer(priceFen: reader.integer(), holdMs: reader.integer())
        if offer.isValid { return offer }
        reader.fail()
        return nil
    }

    static func write(_ extended: OrderExtended, to sink: inout some JournalFieldSink) {
        sink.integer(extended.order.rawValue)
        sink.integer(extended.expiresMs)
        sink.integer(extended.requestHash)
    }

    static func readExtended(_ reader: inout JournalFieldReader) -> OrderExtended {
        OrderExtended(
            order: OrderID(rawValue: reader.integer()), expiresMs: reader.integer(),
            requestHash: reader.integer())
    }

    static func write(_ withdrawal: StockWithdrawal, to sink: inout some JournalFieldSink) {
        sink.integer(withdrawal.pool.rawValue)
        sink.integer(withdrawal.units)
        sink.integer(withdrawal.wanted)
        sink.integer(UInt8(withdrawal.isDone ? 1 : 0))
        sink.integer(withdrawal.requestHash)
        sink.text(withdrawal.actor)
        guard let stamp = withdrawal.stamp else { return }
        write(stamp, to: &sink)
        sink.integer(UInt8(withdrawal.leavesPending ? 1 : 0))
        sink.integer(withdrawal.pendingUnits)
    }

    static func write(_ stamp: CorrectionStamp, to sink: inout some JournalFieldSink) {
        sink.integer(stamp.timeMs)
        sink.integer(UInt8(stamp.forgets ? 1 : 0))
    }

    static func readStamp(_ reader: inout JournalFieldReader) -> CorrectionStamp {
        let stamp = CorrectionStamp(timeMs: reader.integer(), forgets: reader.flag())
        if stamp.timeMs < 0 { reader.fail() }
        return stamp
    }

    static func write(_ resolved: ResolvedUnits, to sink: inout some JournalFieldSink) {
        sink.integer(UInt8(resolved.family == .stock ? 1 : 0))
        sink.text(resolved.name)
        sink.integer(resolved.units)
        sink.integer(resolved.fen)
        sink.integer(UInt8(resolved.isInTotals ? 1 : 0))
    }

    static func readResolved(_ reader: inout JournalFieldReader) -> ResolvedUnits {
        ResolvedUnits(
            family: reader.flag() ? .stock : .rain, name: reader.text(), units: reader.integer(),
            fen: reader.integer(), isInTotals: reader.flag())
    }

    static func readStampedWithdrawal(_ reader: inout JournalFieldReader) -> StockWithdrawal {
        var withdrawal = readWithdrawal(&reader)
        withdrawal.stamp = readStamp(&reader)
        withdrawal.leavesPending = reader.flag()
        withdrawal.pendingUnits = reader.integer()
        return withdrawal
    }

    static func readWithdrawal(_ reader: inout JournalFieldReader) -> StockWithdrawal {
        StockWithdrawal(
            pool: readPool(&reader), units: reader.integer(), wanted: reader.integer(),
            isDone: reader.flag(), requestHash: reader.integer(), actor: reader.text())
    }
}
