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

    static func value(_ definition: PoolDefinition, actor: Text64) -> Value {
        var sink = ByteSink()
        let header = EntryHeader(shard: 0, epoch: 0, sequence: 0, timeMs: 0)
        JournalCodec.encode(.poolCreated(definition, actor: actor), header: header, into: &sink)
        // An entry's length is a multiple of eight.
        let words = stride(from: 0, to: sink.count, by: 8).map {
            Value.integer(sink.bytes.loadUnaligned(fromByteOffset: $0, as: Int64.self).littleEndian)
        }
        return .array([marker] + words)
    }

    /// Nil if the body of the reply is something else.
    public init?(_ value: Value, _ ticket: Ticket) {
        guard case .array(let items) = value, items.first == Self.marker else { return nil }
        var words: [Int64] = []
        for case .integer(let word) in items { words.append(word.littleEndian) }
        let entry = words.withUnsafeBytes { try? JournalFrame.parse($0).entry() }
        guard case .poolCreated(let definition, let actor)? = entry else { return nil }
        let family = definition.kind.family
        request = Request(
            ticket: ticket, operation: .poolCreate, family: family,
            pool: .of(family, definition.name))
        payload = .definition(definition, actor: actor)
    }
}
