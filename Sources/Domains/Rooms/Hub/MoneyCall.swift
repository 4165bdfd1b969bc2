import EdgeTypes
import EdgeWire
import JSON
import RoomTypes
import ViewerProtocol

/// A viewer's rpc about money, which the shell carries out.
public enum MoneyCall: Sendable {
    case wallet
    case catalogue
    case top(RoomID, count: UInt64)
    case sendGift(RoomID, gift: [UInt8], count: UInt64, key: [UInt8])
    case sendRain(RoomID, Fen, count: Int64, key: [UInt8])

    /// How the id of a viewer's own rain begins.
    public static let rainPrefix = "rp-"
    /// The most packets of a viewer's own rain.
    static let mostPackets: UInt64 = 500
}

extension RoomHub {
    /// Nil for other methods.
    func moneyCall(_ method: WireText, _ data: JSONSlice, _ slot: Int) throws(ReplyError)
        -> MoneyCall?
    {
        if method.equals("wallet.info") { return .wallet }
        if method.equals("gift.list") { return .catalogue }
        if method.equals("gift.top") {
            let count = try Self.number(data, "count", 1...UInt64(RoomGifts.topLimit)) ?? 10
            return .top(try room(in: data, slot), count: count)
        }
        guard method.equals("gift.send") || method.equals("rain.send") else { return nil }
        let room = try room(in: data, slot)
        guard try Self.requestHash(data) != 0, let key = data["key"]?.text?.bytes else {
            throw .http(400, "key is required, so that a retry does not pay twice")
        }
        if method.equals("rain.send") {
            return .sendRain(
                room, Fen(try Self.required(data, "amount", 1...UInt64(Limits.amountFen))),
                count: Int64(try Self.required(data, "count", 1...MoneyCall.mostPackets)), key: key)
        }
        guard let gift = data["gift"]?.idBytes else { throw .http(400, "gift is required") }
        return .sendGift(room, gift: gift, count: try Self.number(data, "count") ?? 1, key: key)
    }
}
