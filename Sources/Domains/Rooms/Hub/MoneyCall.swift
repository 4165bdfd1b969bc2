import EdgeTypes
import RoomTypes

/// A viewer's rpc about money, which the shell carries out.
public enum MoneyCall: Sendable {
    case wallet
    case catalogue
    case sendGift(
        RoomID, gift: [UInt8], count: UInt64, key: [UInt8], priceFen: UInt64, host: RoomUser?,
        CallDeadline)
    case sendRain(RoomID, Fen, count: Int64, key: [UInt8], isForSubscribers: Bool, CallDeadline)
    case winners(rain: Text64, count: UInt64)

    /// How the id of a viewer's own rain begins.
    public static let rainPrefix = "rp-"
    /// The most packets of a viewer's own rain.
    static let mostPackets: UInt64 = 500
}
