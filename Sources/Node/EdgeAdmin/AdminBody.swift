import EdgeTypes
import EdgeWire
import Foundation
import Hummingbird
import JSON
import Quantities
import TextFiles

/// A JSON object of a request: every key is known, and asked for by type.
struct AdminBody {
    private enum Field: Equatable {
        case null
        case text(String)
        /// As it was written, since `1000.00` is not the same amount as `1000`.
        case number(String)
        case flag(Bool)
        case object([String: Field])
        case array
    }

    private var values: [String: Field] = [:]

    static let limitBytes = 64 * 1_024

    /// - Parameter keys: all others are refused.
    init(_ request: Hummingbird.Request, keys: Set<String>) async throws {
        let buffer: ByteBuffer
        do {
            buffer = try await AdminDeadline.body(of: request, upTo: Self.limitBytes)
        } catch {
            throw AdminProblem(
                status: .contentTooLarge, code: "too-large", detail: "the body exceeds 64 KiB")
        }
        try self.init(json: Array(buffer.readableBytesView), keys: keys)
    }

    init(json: [UInt8], keys: Set<String>) throws {
        if json.isEmpty { return }
        let bytes = Self.withoutTrailingCommas(TextFile.withoutMark(json))
        let fields = try bytes.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) in
            guard let object = JSONSlice(validating: bytes), object.isObject else {
                throw AdminProblem.badRequest("the body must be a valid JSON object in UTF-8")
            }
            return try Self.fields(of: object)
        }
        for key in fields.keys.sorted() where !keys.contains(key) {
            throw AdminProblem.badRequest(
                "unknown key \(key); the keys are: \(keys.sorted().joined(separator: ", "))")
        }
        values = fields.filter { $0.value != .null }
    }

    init(_ request: Hummingbird.Request, _ fields: [Schema.Field]) async throws {
        try await self.init(request, keys: Set(fields.map(\.name)))
    }

    /// For the parameters of a query, which are all strings.
    init(texts: [String: String]) { values = texts.mapValues { .text($0) } }

    /// Bodies that people type may have a comma before a closing brace.
    private static func withoutTrailingCommas(_ json: [UInt8]) -> [UInt8] {
        var bytes = json
        var (isInString, isEscaped) = (false, false)
        var comma: Int?
        for (index, byte) in json.enumerated() where isInString || byte > 0x20 {
            if byte == UInt8(ascii: "}"), let comma { bytes[comma] = 0x20 }
            comma = byte == UInt8(ascii: ",") && !isInString ? index : nil
            if byte == UInt8(ascii: "\""), !isEscaped { isInString.toggle() }
            isEscaped = byte == UInt8(ascii: "\\") && !isEscaped
        }
        return bytes
    }

    private static func fields(of object: JSONSlice) throws -> [String: Field] {
        var fields: [String: Field] = [:]
        try object.forEachField { key, value in
            let name = String(decoding: key.bytes ?? [], as: UTF8.self)
            let read = try field(value)
            guard fields.updateValue(read, forKey: name) ?? read == read else {
                throw AdminProblem.badRequest("\(name) is given twice, with different values")
            }
        }
        return fields
    }

    private static func field(_ value: JSONSlice) throws -> Field {
        if value.isNull { return .null }
        if value.isArray { return .array }
        if value.isObject { return .object(try fields(of: value)) }
        if let flag = value.boolean { return .flag(flag) }
        guard let text = value.text else {
            return .number(String(decoding: value.bytes, as: UTF8.self))
        }
        guard let bytes = text.bytes else {
            throw AdminProblem.badRequest("a string contains half of a surrogate pair")
        }
        return .text(String(decoding: bytes, as: UTF8.self))
    }

    private static func wrongType(_ key: String, _ field: Field, _ need: String) -> AdminProblem {
        let given =
            switch field {
            case .null: "null"
            case .text(let text): "the string \(QuantityError.quoted(text))"
            case .number(let text): "the number \(QuantityError.quoted(text))"
            case .flag(let flag): "\(flag)"
            case .object: "an object"
            case .array: "an array"
            }
        return .badRequest("\(key) must be \(need), not \(given)")
    }

    func text(_ key: String) throws -> String? {
        guard let field = values[key] else { return nil }
        guard case .text(let text) = field else { throw Self.wrongType(key, field, "a string") }
        return text
    }

    /// An object of strings; empty where it is not given.
    func texts(_ key: String) throws -> [String: String] {
        guard let field = values[key] else { return [:] }
        guard case .object(let object) = field else {
            throw Self.wrongType(key, field, "an object")
        }
        return try object.mapValues {
            guard case .text(let text) = $0 else {
                throw Self.wrongType("each value of \(key)", $0, "a string")
            }
            return text
        }
    }

    func wallet(_ key: String) throws -> WalletName? {
        guard let text = try text(key) else { return nil }
        guard let name = WalletName(text), name.kind != .escrow else {
            throw AdminProblem.badRequest("\(key) must be \(WalletName.rule)")
        }
        if let problem = WalletName.paddingProblem(text) { throw AdminProblem.badRequest(problem) }
        return name
    }

    func text64(_ key: String) throws -> Text64? {
        guard let text = try text(key) else { return nil }
        guard let made = Text64(text.utf8), !made.isEmpty else {
            throw AdminProblem.badRequest("\(key) must have 1 to 64 bytes, not \(text.utf8.count)")
        }
        return made
    }

    /// A request id, as a refund keeps it.
    func requestID(_ key: String) throws -> Text64? {
        guard let bytes = try text(key).map({ Array($0.utf8) }) else { return nil }
        guard (1...EdgeWire.RequestID.maximumBytes).contains(bytes.count) else {
            throw AdminProblem.badRequest("\(key) has \(bytes.count) bytes; it must have 1 to 255")
        }
        return bytes.withUnsafeBytes { EdgeWire.RequestID.shortened($0) }
    }

    /// False where it is not given. The numbers 0 and 1 count as false and true.
    func flag(_ key: String) throws -> Bool {
        guard let field = values[key] else { return false }
        if field == .flag(true) || field == .number("1") { return true }
        if field == .flag(false) || field == .number("0") { return false }
        throw Self.wrongType(key, field, "true or false")
    }

    // MARK: Quantities

    /// Reads a number or a string.
    ///
    /// - Parameter isMoney: otherwise a whole number may be written `10.0` or `1e3`, as JSON
    ///   libraries write floating-point values.
    private static func quantity<Result>(
        _ key: String, _ field: Field?, isMoney: Bool = false, _ read: (String) throws -> Result
    ) throws -> Result? {
        guard let field else { return nil }
        var text: String
        switch field {
        case .text(let written): text = written
        case .number(let written):
            text = written
            if !isMoney, let number = Double(written), abs(number) < 9e15,
                let whole = Int64(exactly: number)
            {
                text = String(whole)
            }
        case .null, .flag, .object, .array: throw wrongType(key, field, "a number or a string")
        }
        do {
            return try read(text)
        } catch {
            throw AdminProblem.badRequest("\(key): \(error)")
        }
    }

    /// A count, which is never negative.
    func integer(_ key: String, in range: ClosedRange<Int64> = 0...Int64.max) throws -> Int64? {
        try Self.quantity(key, values[key]) { try Counts.read($0, in: range) }
    }

    func money(_ key: String) throws -> Fen? {
        try Self.quantity(key, values[key], isMoney: true) {
            try Money.fen($0, in: 0...Limits.amountFen)
        }
    }

    func seconds(_ key: String, in range: ClosedRange<Int64>) throws -> Int64? {
        try Self.quantity(key, values[key]) { try Durations.seconds($0, in: range) }
    }

    /// - Returns: a Unix time, 0, or a `RelativeTime`.
    func time(_ key: String, as role: Moment.Role) throws -> UnixMs? {
        try Self.quantity(key, values[key]) { RelativeTime.encoded(try Moment($0, as: role)) }
    }

    /// True if the value stands for all regions of the cluster.
    func namesAllRegions(_ key: String) -> Bool {
        guard case .text(let text) = values[key] else { return false }
        return RegionRule.isAll(text)
    }

    /// An object of weights, or a string such as `a=60,b=40`; in the order of the names.
    func regions(_ key: String) throws -> [RegionShare]? {
        guard let field = values[key] else { return nil }
        var weights: [(name: String, weight: Int64)] = []
        if case .object(let object) = field {
            for (name, value) in object {
                let weight = try Self.quantity("\(key).\(name)", value) { try Counts.weight($0) }
                if let weight { weights.append((name, weight)) }
            }
        } else if case .text = field {
            weights = try Self.quantity(key, field) { try Counts.weights($0) } ?? []
        } else {
            throw Self.wrongType(key, field, "an object of names and weights")
        }
        return try weights.sorted { $0.name < $1.name }.map { name, weight in
            guard let text = Text64(name.utf8) else {
                throw AdminProblem.badRequest(PoolDraft.badRegion(name))
            }
            return RegionShare(name: text, weight: UInt32(weight))
        }
    }

    /// A count in the query; nil if it is absent or empty.
    static func count(inQuery key: String, of request: Hummingbird.Request) throws -> Int64? {
        guard let text = request.uri.queryParameters[key[...]], !text.isEmpty else { return nil }
        return try quantity(key, .text(String(text))) { try Counts.read($0) }
    }
}
