import EdgeTypes
import Foundation
import NodeRuntime

/// A reply of the admin API, or a part of one.
protocol ReplyPart: Sendable {
    /// The default, which also stands in for a field that an older node does not send.
    init()
    static var schema: Schema { get }
    var value: Value { get }
    func json() throws -> String
}

extension ReplyPart {
    func json() -> String { JSONText.of(value) }
}

/// A struct whose stored properties are the fields of a JSON object, with their names and order.
///
/// A nil property is left out, unless it is marked `@OrNull`. A `T??` can be left out or null.
/// The JSON and the schema come from reflection, which adds no code to compile. Only the records
/// that the command line reads are also `Decodable`.
protocol ReplyRecord: ReplyPart {}

extension ReplyRecord {
    static var schema: Schema { .record(Self.self) }
    var value: Value { Reflection.value(of: self) }
    static var objectSchema: Schema { Reflection.schema(of: Self()) }
}

private enum Reflection {
    static func parts(of record: any ReplyRecord) -> [(name: String, part: any ReplyPart)] {
        Mirror(reflecting: record).children.map { label, child in
            guard let label, let part = child as? any ReplyPart else {
                preconditionFailure("\(type(of: child)) in \(type(of: record)) is not a ReplyPart")
            }
            return (label.hasPrefix("_") ? String(label.dropFirst()) : label, part)
        }
    }

    static func value(of record: any ReplyRecord) -> Value {
        let present = parts(of: record).filter { ($0.part as? any Omissible)?.isAbsent != true }
        return .map(present.map { .init($0.name, $0.part.value) })
    }

    static func schema(of record: any ReplyRecord) -> Schema {
        let fields = parts(of: record).map { name, part -> Schema.Field in
            guard let part = part as? any Omissible else {
                return .required(name, type(of: part).schema)
            }
            return .optional(name, part.schemaIfPresent)
        }
        let names = String(reflecting: type(of: record)).split(separator: ".").dropFirst()
        return .object(name: names.joined(), fields)
    }
}

/// Reads the replies of nodes, also of the release before this one.
package enum RecordReader {
    /// Ignores unknown fields, and gives missing ones their defaults.
    ///
    /// - Parameter json: from `JSONSerialization`.
    /// - Returns: nil if it is not an object, or if a field has another type.
    package static func read<Reply: Decodable>(_ type: Reply.Type, from json: Any?) -> Reply? {
        guard let record = type as? any ReplyRecord.Type else {
            preconditionFailure("\(type) is not a ReplyRecord")
        }
        guard let object = json as? [String: Any],
            let data = try? JSONSerialization.data(withJSONObject: completed(object, record.schema))
        else { return nil }
        return try? JSONDecoder().decode(type, from: data)
    }

    private static func completed(_ json: Any, _ schema: Schema) -> Any {
        switch schema {
        case .orNull(let schema): return completed(json, schema)
        case .list(let item): return (json as? [Any])?.map { completed($0, item) } ?? json
        case .dictionary(let item):
            return (json as? [String: Any])?.mapValues { completed($0, item) } ?? json
        case .record(let record):
            guard var object = json as? [String: Any] else { return json }
            for (name, part) in Reflection.parts(of: record.init()) {
                if let given = object[name], !(given is NSNull) {
                    object[name] = completed(given, type(of: part).schema)
                } else {
                    object[name] = try? JSONSerialization.jsonObject(
                        with: Data(part.json().utf8), options: .fragmentsAllowed)
                }
            }
            return object
        case .scalar, .anything, .object, .row, .anyOf, .oneOf: return json
        }
    }
}

// MARK: Parts

/// A field that is always there, and null where it does not apply.
@propertyWrapper package struct OrNull<Wrapped: Sendable>: Sendable {
    package var wrappedValue: Wrapped?

    package init(wrappedValue: Wrapped?) { self.wrappedValue = wrappedValue }
}

extension OrNull: ReplyPart where Wrapped: ReplyPart {
    init() { self.init(wrappedValue: nil) }
    static var schema: Schema { .orNull(Wrapped.schema) }
    var value: Value { wrappedValue.value }
}

extension OrNull: Decodable where Wrapped: Decodable {
    package init(from decoder: any Decoder) throws { wrappedValue = try Wrapped?(from: decoder) }
}

/// A value that a shard or the store has built, and that has the form of `Form`.
struct Relayed<Form: ReplyPart>: ReplyPart {
    var value = Value.null
    static var schema: Schema { Form.schema }
}

private protocol Omissible {
    var isAbsent: Bool { get }
    var schemaIfPresent: Schema { get }
}

extension Optional: ReplyPart, Omissible where Wrapped: ReplyPart {
    init() { self = nil }
    static var schema: Schema { .orNull(Wrapped.schema) }
    var value: Value { map(\.value) ?? .null }
    fileprivate var isAbsent: Bool { self == nil }
    fileprivate var schemaIfPresent: Schema { Wrapped.schema }
}

extension Array: ReplyPart where Element: ReplyPart {
    static var schema: Schema { .list(Element.schema) }
    var value: Value { .array(map(\.value)) }
}

extension Dictionary: ReplyPart where Key == String, Value: ReplyPart {
    static var schema: Schema { .dictionary(Value.schema) }
    var value: EdgeTypes.Value { .map(sorted { $0.key < $1.key }.map { .init($0, $1.value) }) }
}

extension String: ReplyPart {
    static var schema: Schema { .text }
    var value: Value { .text(self) }
}

extension Bool: ReplyPart {
    static var schema: Schema { .boolean }
    var value: Value { .boolean(self) }
}

extension ReplyPart where Self: BinaryInteger {
    static var schema: Schema { .integer }
    var value: Value { .integer(Int64(clamping: self)) }
}

extension Int: ReplyPart {}
extension Int64: ReplyPart {}
extension UInt32: ReplyPart {}
extension UInt64: ReplyPart {}

extension UInt16: ReplyPart {
    static var schema: Schema { .count(0...Int32(max)) }
}
