import EdgeTypes

/// The fields of corrections of sales, written from `ProtocolVersion.wallets` on.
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
    }

    static func readWithdrawal(_ reader: inout JournalFieldReader) -> StockWithdrawal {
        StockWithdrawal(
            pool: readPool(&reader), units: reader.integer(), wanted: reader.integer(),
            isDone: reader.flag(), requestHash: reader.integer(), actor: reader.text())
    }
}
