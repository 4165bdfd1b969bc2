import JSON

/// A command of MongoDB in JSON, whose interpolated values are numbers and strings.
///
/// Operators and extended JSON are keys, and only the literal text has keys. So a user's text cannot
/// become either.
struct MongoCommand: Sendable, ExpressibleByStringInterpolation, StringInterpolationProtocol {
    private(set) var json = ""

    init(stringLiteral text: String) { json = text }
    init(stringInterpolation: MongoCommand) { self = stringInterpolation }
    init(literalCapacity: Int, interpolationCount: Int) {}

    mutating func appendLiteral(_ text: String) { json += text }
    mutating func appendInterpolation(_ fragment: MongoCommand) { json += fragment.json }
    mutating func appendInterpolation(_ number: Int64?) {
        json += number.map { String($0) } ?? "null"
    }

    mutating func appendInterpolation(_ numbers: [Int64]) {
        json += "[" + numbers.map { String($0) }.joined(separator: ",") + "]"
    }

    mutating func appendInterpolation(_ text: String) { json += JSONWriter.quoted(text) }
}
