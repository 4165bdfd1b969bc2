/// The order in which a phone's requests give way, as in downpour-ranks.js. A shed request holds back
/// the requests of its rank and of lower ranks.
enum CallRank: Comparable, Hashable {
    case background, chat, normal, critical, purchase

    /// - Parameter name: the request's name in the report.
    init(_ name: String) {
        switch name {
        case "rain.grab", "stock.reserve", "draw.result", "cashier", "order.pay": self = .purchase
        case "order.info": self = .critical
        case "gift.send", "inbox.ack": self = .normal
        case "chat": self = .chat
        default: self = .background
        }
    }
}
