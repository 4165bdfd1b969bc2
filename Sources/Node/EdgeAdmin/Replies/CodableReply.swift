import Backups
import EdgeStores
import EdgeTypes
import Foundation
import Rooms
import TopologyFiles

/// A reply that is `Codable`, such as a type of a lower module. It needs no default values.
protocol CodableReply: ReplyRecord, Codable {}

extension CodableReply {
    init() {
        do { try self.init(from: DefaultsDecoder()) } catch {
            preconditionFailure("\(Self.self) has a field that is not a ReplyPart")
        }
    }

    /// Unlike `JSONText`, this leaves the keys of a dictionary as they are.
    func json() throws -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return String(decoding: try encoder.encode(self), as: UTF8.self)
    }
}

extension AppliedTopology.Change: CodableReply {}
extension BackupListing: CodableReply {}
extension BackupListing.File: CodableReply {}
extension BackupMembers: CodableReply {}
extension BackupSource: CodableReply {}
extension BackupSource.Store: CodableReply {}
extension TopologyDocument: CodableReply {}
extension TopologyDocument.Node: CodableReply {}
extension ViewerBalance.Census: CodableReply {}

extension ReplyPart where Self: RawRepresentable<String> {
    static var schema: Schema { .text }
    var value: Value { .text(rawValue) }
}

extension StoreEngine: ReplyPart {
    init() { self = .sqlite }
}

extension TopologyDocument.Node.Standing: ReplyPart {
    init() { self = .idle }
}

/// Gives each property of a struct the default of its type.
private struct DefaultsDecoder: Decoder {
    struct Unsupported: Error {}

    struct Container<Key: CodingKey>: KeyedDecodingContainerProtocol {
        let codingPath: [any CodingKey] = []
        let allKeys: [Key] = []

        func decode<Part: Decodable>(_ type: Part.Type, forKey key: Key) throws -> Part {
            guard let part = (type as? any ReplyPart.Type)?.init() as? Part else {
                throw Unsupported()
            }
            return part
        }

        func contains(_ key: Key) -> Bool { false }
        func decodeNil(forKey key: Key) -> Bool { true }
        func superDecoder() -> any Decoder { DefaultsDecoder() }
        func superDecoder(forKey key: Key) -> any Decoder { DefaultsDecoder() }
        func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer {
            throw Unsupported()
        }
        func nestedContainer<Inner>(keyedBy: Inner.Type, forKey key: Key) -> KeyedDecodingContainer<
            Inner
        > { .init(Container<Inner>()) }
    }

    let codingPath: [any CodingKey] = []
    let userInfo: [CodingUserInfoKey: Any] = [:]

    func container<Key>(keyedBy: Key.Type) -> KeyedDecodingContainer<Key> { .init(Container()) }
    func unkeyedContainer() throws -> any UnkeyedDecodingContainer { throw Unsupported() }
    func singleValueContainer() throws -> any SingleValueDecodingContainer { throw Unsupported() }
}
