import Foundation

/// A transaction of etcd's key-value API. Keys are relative to the cluster's prefix.
struct EtcdTransaction {
    enum Condition {
        /// The key has this value; nil: it does not exist.
        case value(String, String?)
        /// The key was last written at this revision; 0: it does not exist.
        case written(String, at: Int64)
        case writtenSince(String, Int64)
    }

    enum Operation {
        case get(String)
        /// Gets all keys that were written after a revision.
        case getAll(after: Int64)
        case put(String, String)
        case nested(EtcdTransaction)
    }

    var conditions: [Condition] = []
    var then: [Operation] = []
    var otherwise: [Operation] = []

    /// etcd allows 128 operations by default, and counts the longest list at each level of nesting.
    /// 32 groups of 32 therefore count as 64.
    static let groupSize = 32
    static let mostOperations = groupSize * groupSize

    static func grouped(_ operations: [Operation]) -> [Operation] {
        precondition(operations.count <= mostOperations)
        return stride(from: 0, to: operations.count, by: groupSize).map {
            .nested(EtcdTransaction(then: Array(operations[$0...].prefix(groupSize))))
        }
    }

    func json(prefix: String) -> String {
        let compare = conditions.map { Self.json($0, prefix) }.joined(separator: ",")
        let success = then.map { Self.json($0, prefix) }.joined(separator: ",")
        let failure = otherwise.map { Self.json($0, prefix) }.joined(separator: ",")
        return #"{"compare":[\#(compare)],"success":[\#(success)],"failure":[\#(failure)]}"#
    }

    private static func json(_ condition: Condition, _ prefix: String) -> String {
        switch condition {
        case .value(let key, nil): json(.written(key, at: 0), prefix)
        case .value(let key, let value?):
            #"{"key":\#(bytes(prefix + key)),"target":"VALUE","value":\#(bytes(value))}"#
        case .written(let key, let revision):
            #"{"key":\#(bytes(prefix + key)),"target":"MOD","mod_revision":\#(revision)}"#
        case .writtenSince(let key, let revision):
            #"{"key":\#(bytes(prefix + key)),"target":"MOD","result":"GREATER","#
                + #""mod_revision":\#(revision - 1)}"#
        }
    }

    private static func json(_ operation: Operation, _ prefix: String) -> String {
        switch operation {
        case .get(let key): return #"{"request_range":{"key":\#(bytes(prefix + key))}}"#
        case .getAll(let revision):
            // The prefix ends in "/", and "0" is the next character.
            let end = String(prefix.dropLast()) + "0"
            return #"{"request_range":{"key":\#(bytes(prefix)),"range_end":\#(bytes(end)),"#
                + #""min_mod_revision":\#(revision + 1)}}"#
        case .put(let key, let value):
            return #"{"request_put":{"key":\#(bytes(prefix + key)),"value":\#(bytes(value))}}"#
        case .nested(let inner): return #"{"request_txn":\#(inner.json(prefix: prefix))}"#
        }
    }

    private static func bytes(_ text: String) -> String {
        "\"\(Data(text.utf8).base64EncodedString())\""
    }
}

/// A key's value, and the revision that wrote it.
struct EtcdEntry: Equatable {
    let value: String
    let revision: Int64
}

/// The reply to a transaction. The gateway leaves out false and empty fields, and quotes integers.
struct EtcdReply: Decodable {
    private struct Header: Decodable {
        let cluster: String?
        let revision: String?

        enum CodingKeys: String, CodingKey {
            case cluster = "cluster_id"
            case revision
        }
    }

    private struct Pair: Decodable {
        let key: Data
        let value: Data?
        let revision: String

        enum CodingKeys: String, CodingKey {
            case key, value
            case revision = "mod_revision"
        }
    }

    private struct Pairs: Decodable { let kvs: [Pair]? }

    private struct Response: Decodable {
        let range: Pairs?
        let nested: EtcdReply?

        enum CodingKeys: String, CodingKey {
            case range = "response_range"
            case nested = "response_txn"
        }
    }

    private let header: Header?
    private let succeeded: Bool?
    private let responses: [Response]?

    var hasSucceeded: Bool { succeeded ?? false }
    var revision: Int64 { Int64(header?.revision ?? "") ?? 0 }
    /// In hexadecimal, as etcd logs it.
    var clusterID: String { String(UInt64(header?.cluster ?? "") ?? 0, radix: 16) }
    var nested: [EtcdReply] { responses?.compactMap(\.nested) ?? [] }

    /// What the transaction's own `get` operations found.
    func entries(prefix: String) -> [String: EtcdEntry] {
        var found: [String: EtcdEntry] = [:]
        for pair in (responses ?? []).flatMap({ $0.range?.kvs ?? [] }) {
            let key = String(decoding: pair.key.dropFirst(prefix.utf8.count), as: UTF8.self)
            found[key] = EtcdEntry(
                value: String(decoding: pair.value ?? Data(), as: UTF8.self),
                revision: Int64(pair.revision) ?? 0)
        }
        return found
    }
}
