/// One of Downpour's CloudEvents. Decode it from its JSON, or create it from a row of `outbox`.
public struct Event: Decodable, Hashable, Sendable {
    /// The same whenever this event is delivered again.
    public let id: String
    /// `/downpour`, and the installation's id unless an early release founded it without one.
    public var source: String { givenSource ?? "/downpour" }
    /// For example `order.paid`.
    public let type: String
    /// The id of the order, rain, room or timer.
    public let subject: String
    /// In the format of RFC 3339.
    public let time: String?
    public let data: JSON?
    /// How often its group has got it, counting this time. Nil unless the read asked for that.
    public private(set) var deliveries: Int?
    private var givenSource: String?

    private enum CodingKeys: String, CodingKey {
        case id, type, subject, time, data, deliveries
        case givenSource = "source"
    }

    public init(
        id: String = "", type: String, subject: String, time: String? = nil, data: JSON? = nil
    ) {
        self.id = id
        self.type = type
        self.subject = subject
        self.time = time
        self.data = data
    }

    /// For a row of `outbox`, whose `source` may be null.
    public init(
        id: String, source: String?, type: String, subject: String, time: String? = nil,
        data: JSON? = nil
    ) {
        self.init(id: id, type: type, subject: subject, time: time, data: data)
        givenSource = source
    }

    /// Recognises a duplicate, as `deduplicationKey` does. But it also differs between installations,
    /// and for an id that is issued again after a restore. It has at most 191 characters.
    public var factKey: String {
        let key = deduplicationKey
        guard key == id, let time else { return "\(source)/\(key)" }
        return "\(source)/\(id)/\(time)"
    }

    /// Recognises a duplicate. After a restore from a backup, a timer fires again and a provider
    /// reports a top-up again; those events have a new `id`, but the same key.
    public var deduplicationKey: String {
        if type == "timer.fired", let timeMs = data?["scheduled"]?.integer {
            return "\(type)/\(subject)/\(timeMs)"
        }
        guard type == "wallet.topped_up", let provider = data?["provider"]?.text,
            let payment = data?["payment"]?.text
        else { return id }
        return "\(type)/\(provider)/\(payment)"
    }

    /// The cached results that this event makes stale. Where `data` does not name the SKU or the
    /// wallet, that is every SKU or wallet.
    var staleKeys: [CacheKey] {
        switch type.prefix(while: { $0 != "." }) {
        case "order" where ["order.funded", "order.completed", "order.repaid"].contains(type):
            [CacheKey(.order, subject), CacheKey(all: .wallet)]
        case "order": [CacheKey(.order, subject), CacheKey(.stock, data?["sku"]?.text)]
        case "payment", "payout": [CacheKey(all: .wallet)]
        case "refund" where data?["provider"] != nil: [CacheKey(all: .wallet)]
        case "refund": [CacheKey(.order, subject)]
        case "rain": [CacheKey(.rain, subject)]
        case "stock": [CacheKey(.stock, subject)]
        case "room": [CacheKey(.room, subject)]
        case "timer": [CacheKey(.timer, subject)]
        case "wallet" where type == "wallet.reversed": [CacheKey(all: .wallet)]
        case "wallet": [CacheKey(.wallet, data?["wallet"]?.text)]
        case "gift": [CacheKey(all: .wallet)]
        default: []
        }
    }
}

/// A JSON value, as in an event's `data`.
public enum JSON: Decodable, Hashable, Sendable {
    case null
    case bool(Bool)
    case integer(Int64)
    case number(Double)
    case text(String)
    case array([JSON])
    case object([String: JSON])

    public init(from decoder: any Decoder) throws {
        let value = try decoder.singleValueContainer()
        if value.decodeNil() {
            self = .null
        } else if let text = try? value.decode(String.self) {
            self = .text(text)
        } else if let integer = try? value.decode(Int64.self) {
            self = .integer(integer)
        } else if let number = try? value.decode(Double.self) {
            self = .number(number)
        } else if let bool = try? value.decode(Bool.self) {
            self = .bool(bool)
        } else if let items = try? value.decode([JSON].self) {
            self = .array(items)
        } else {
            self = .object(try value.decode([String: JSON].self))
        }
    }

    /// An object's field.
    public subscript(field: String) -> JSON? {
        if case .object(let fields) = self { fields[field] } else { nil }
    }

    public var text: String? { if case .text(let value) = self { value } else { nil } }
    public var integer: Int64? { if case .integer(let value) = self { value } else { nil } }
    /// A boolean, or whether an integer is other than 0.
    public var flag: Bool? {
        if case .bool(let value) = self { value } else { integer.map { $0 != 0 } }
    }
}
