import EdgeTypes
import Hummingbird

/// Reads user ids from the URLs of the admin API, where they are percent-encoded.
enum AdminUser {
    /// The path parameter `user`.
    static func inPath(_ context: BasicRequestContext) throws -> UserName {
        try decode(try context.parameters.require("user"))
    }

    /// The query parameter `user`, in which `+` is a space; nil if there is none.
    static func inQuery(_ request: Hummingbird.Request) throws -> UserName? {
        let name = "user="
        let fields = (request.uri.query ?? "").split(separator: "&")
        guard let field = fields.first(where: { $0.hasPrefix(name) }) else { return nil }
        return try decode(String(field.dropFirst(name.count)).replacing("+", with: "%20"))
    }

    /// Decodes byte by byte: Foundation's decoder may drop a byte order mark.
    private static func decode(_ encoded: String) throws -> UserName {
        var bytes: [UInt8] = []
        var rest = ArraySlice(encoded.utf8)
        while let byte = rest.popFirst() {
            guard byte == UInt8(ascii: "%") else {
                bytes.append(byte)
                continue
            }
            guard let high = digit(rest.popFirst()), let low = digit(rest.popFirst()) else {
                throw AdminProblem.badRequest("a % in a user is followed by two hexadecimal digits")
            }
            bytes.append((high << 4) | low)
        }
        guard let user = bytes.withUnsafeBytes({ UserName($0) }) else {
            throw AdminProblem.badRequest(UserName.rule)
        }
        if let problem = bytes.withUnsafeBytes({ UserName.paddingProblem($0) }) {
            throw AdminProblem.badRequest(problem)
        }
        return user
    }

    private static func digit(_ byte: UInt8?) -> UInt8? {
        byte.flatMap { Character(Unicode.Scalar($0)).hexDigitValue }.map { UInt8($0) }
    }
}
