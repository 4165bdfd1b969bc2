import EdgeMemory
import EdgeReconciler
import EdgeTypes
import Foundation

/// A small file of a data directory: a line with its name, its format and a checksum, and then JSON.
enum CheckedJSON {
    static func encode(_ value: some Encodable, _ name: String) throws -> [UInt8] {
        let body = Array(try EtcdRecords.json(value).utf8)
        return header(of: body[...], name) + body
    }

    /// - Throws: if the file is damaged, or has another format.
    static func decode<Value: Decodable>(
        _ type: Value.Type, _ bytes: [UInt8], _ name: String
    ) throws -> Value {
        let body = bytes.drop { $0 != UInt8(ascii: "\n") }.dropFirst()
        guard bytes.starts(with: header(of: body, name)) else {
            throw StoreError.notForThis("its format or checksum does not match")
        }
        return try JSONDecoder().decode(type, from: Data(body))
    }

    private static func header(of body: ArraySlice<UInt8>, _ name: String) -> [UInt8] {
        let checksum = body.reduce(UInt64(body.count)) { Hash64.mix($0, UInt64($1)) }
        return Array("\(name) 1 \(String(checksum, radix: 16))\n".utf8)
    }
}
