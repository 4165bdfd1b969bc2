import EdgeTypes

extension BusCodec {
    static func write(_ step: OrderStep, to sink: inout some JournalFieldSink) {
        switch step {
        case .price(let payee, let fee, let goodsFen, let shippingFen, let discountFen):
            sink.integer(UInt8(fee == nil ? 0 : 1))
            sink.wallet(payee)
            for fen in [goodsFen ?? -1, shippingFen, discountFen] { sink.integer(fen) }
            guard let fee else { return }
            sink.wallet(fee.wallet)
            sink.integer(fee.basisPoints)
        case .add(let record):
            sink.integer(UInt8(8))
            sink.blob(record)
        case .pay(let source, let fen, let record):
            sink.integer(UInt8(2))
            sink.text(source)
            sink.integer(fen)
            sink.blob(record)
        case .complete: sink.integer(UInt8(3))
        case .refund(let refund):
            sink.integer(UInt8(refund.isListed ? 5 : 4))
            for text in [refund.request, refund.repayment, refund.actor] { sink.text(text) }
            for number in [refund.fen ?? -1, refund.restock] { sink.integer(number) }
        }
    }

    static func readOrderStep(_ reader: inout JournalFieldReader) -> OrderStep? {
        let amounts = 0...Limits.amountFen
        switch reader.integer(UInt8.self) {
        case let kind where kind < 2:
            guard let payee = reader.wallet(),
                case let goodsFen = reader.integer(Fen.self), goodsFen == -1 || amounts ~= goodsFen,
                case let shippingFen = reader.integer(Fen.self), amounts ~= shippingFen,
                case let discountFen = reader.integer(Fen.self), amounts ~= discountFen
            else { return nil }
            var fee: WalletFee?
            if kind == 1 {
                guard let wallet = reader.wallet(), case let points = reader.integer(Int64.self),
                    WalletFee.pointsRange ~= points
                else { return nil }
                fee = WalletFee(wallet: wallet, basisPoints: points)
            }
            return .price(
                payee: payee, fee: fee, goodsFen: goodsFen < 0 ? nil : goodsFen,
                shippingFen: shippingFen, discountFen: discountFen)
        case 2:
            let (source, fen) = (reader.text(), reader.integer(Fen.self))
            return amounts ~= fen ? .pay(source: source, fen, record: reader.blob()) : nil
        case 8: return .add(record: reader.blob())
        case 3: return .complete
        case let kind where kind == 4 || kind == 5:
            let (request, repayment, actor) = (reader.text(), reader.text(), reader.text())
            let (fen, restock) = (reader.integer(Fen.self), reader.integer(Int64.self))
            guard fen == -1 || amounts ~= fen, repayment.description.hasPrefix("Y") else {
                return nil
            }
            return .refund(
                RefundStep(
                    request: request, repayment: repayment, fen: fen < 0 ? nil : fen,
                    restock: restock, actor: actor, isListed: kind == 5))
        default: return nil
        }
    }
}
