import EdgeMemory
import EdgeTypes
import EdgeWire

/// The creation of a pool on its way back to the listener, with the slices of its group filled in.
///
/// The group's home cannot forward it to the pool's home, because that may be the core that the
/// request came from.
public struct GroupedCreation: Sendable {
    private static let marker = Value.text("grouped-creation")

    public let request: Request
    public let payload: Payload

    static func value(_ definition: PoolDefinition, actor: Text64, requestHash: UInt64) -> Value {
        let entry = Value.text(JournalCodec.text(of: .poolCreated(definition, actor: actor)))
        let id: [Value] = requestHash == 0 ? [] : [.integer(Int64(bitPattern: requestHash))]
        return .array([marker, entry] + id)
    }

    /// Nil if the body of the reply is something else.
    public init?(_ value: Value, _ ticket: Ticket) {
        guard case .array(let items) = value, (2...3).contains(items.count),
            items[0] == Self.marker,
            case .text(let text) = items[1],
            case .poolCreated(let definition, let actor)? = JournalCodec.entry(text: text)
        else { return nil }
        let family = definition.kind.family
        var requestHash: UInt64 = 0
        if case .integer(let bits)? = items.last { requestHash = UInt64(bitPattern: bits) }
        request = Request(
            ticket: ticket, operation: .poolCreate, family: family,
            pool: .of(family, definition.name), requestHash: requestHash)
        payload = .definition(definition, actor: actor)
    }
}
