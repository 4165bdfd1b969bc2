public import EdgeCluster
import EdgeMemory
import EdgeReconciler
import EdgeTypes
import Foundation

/// A record as a data directory keeps it: a line with the format and a checksum, and then a JSON
/// object with the keys and values that etcd would have.
extension ArbiterRecord {
    public static let fileName = "arbiter-copy"

    public func fileBytes() throws -> [UInt8] {
        var facts = ClusterFacts()
        facts.forgotten = forgotten
        let body = Array(try EtcdRecords.json(EtcdRecords.keys(of: self, facts)).utf8)
        return Self.header(of: body[...]) + body
    }

    /// - Throws: if the file is damaged, or has another format.
    public init(fileBytes bytes: [UInt8]) throws {
        let body = bytes.drop { $0 != UInt8(ascii: "\n") }.dropFirst()
        guard bytes.starts(with: Self.header(of: body)) else {
            throw StoreError.notForThis("its format or checksum does not match")
        }
        let keys = try JSONDecoder().decode([String: String].self, from: Data(body))
        var mirror = EtcdMirror()
        try mirror.take(keys.mapValues { EtcdEntry(value: $0, revision: 0) })
        self = try mirror.record()
    }

    private static func header(of body: ArraySlice<UInt8>) -> [UInt8] {
        let checksum = body.reduce(UInt64(body.count)) { Hash64.mix($0, UInt64($1)) }
        return Array("\(fileName) 1 \(String(checksum, radix: 16))\n".utf8)
    }
}
