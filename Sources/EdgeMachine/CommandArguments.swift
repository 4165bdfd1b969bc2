import EdgeTypes
import EdgeWire

/// Why a command's arguments were rejected. The text names the argument and what it must be.
public struct ArgumentError: Error, Hashable, Sendable, CustomStringConvertible {
    public var description: String

    public init(_ description: String) { self.description = description }
}

/// The arguments of one command, checked against its `CommandSpec`.
public struct CommandArguments: Sendable {
    private var values: [String: [UInt8]] = [:]

    /// Reads the words that follow the command's name in RESP or on the command line.
    public init(_ spec: CommandSpec, words: [[UInt8]]) throws(ArgumentError) {
        let required = spec.arguments.filter { !$0.isOption }
        let usage = "use \(spec.name.uppercased()) \(spec.syntax)"
        guard words.count >= required.count, (words.count - required.count) % 2 == 0 else {
            throw ArgumentError("wrong number of arguments; \(usage)")
        }
        var given = Dictionary(uniqueKeysWithValues: zip(required.map(\.name), words))
        for index in stride(from: required.count, to: words.count, by: 2) {
            let keyword = String(decoding: words[index].prefix(64), as: UTF8.self).lowercased()
            guard spec.arguments.contains(where: { $0.isOption && $0.name == keyword }),
                given.updateValue(words[index + 1], forKey: keyword) == nil
            else { throw ArgumentError("argument \(index + 1) is unknown or repeated; \(usage)") }
        }
        try self.init(spec, named: given)
    }

    /// Takes arguments by name. A missing request id means none.
    public init(_ spec: CommandSpec, named given: [String: [UInt8]]) throws(ArgumentError) {
        for argument in spec.arguments {
            if let bytes = given[argument.name] {
                values[argument.name] = try Self.checked(bytes, as: argument)
            } else if !argument.isOption, argument.kind != .request {
                throw ArgumentError("\(argument.name) is required")
            }
        }
    }

    /// Nil for an option that was left out, and for the request id `-`.
    public subscript(name: String) -> [UInt8]? { values[name] }

    public func text(_ name: String) -> String? {
        values[name].map { String(decoding: $0, as: UTF8.self) }
    }

    public func number(_ name: String) -> UInt64? { text(name).flatMap { UInt64($0) } }

    private static func checked(
        _ bytes: [UInt8], as argument: CommandSpec.Argument
    ) throws(ArgumentError) -> [UInt8]? {
        let name = argument.name
        switch argument.kind {
        case .user, .json, .text: return bytes
        case .id:
            guard let id = Text64(bytes), PoolDraft.isName(id) else {
                throw ArgumentError("\(name) must be 1 to 64 of A-Z a-z 0-9 . _ : -")
            }
            return bytes
        case .request:
            guard (1...255).contains(bytes.count), bytes.allSatisfy({ $0 >= 0x20 && $0 < 0x7f })
            else {
                throw ArgumentError("\(name) must be 1 to 255 printable bytes, or - for none")
            }
            return bytes == [UInt8(ascii: "-")] ? nil : bytes
        case .choice(let words):
            let word = String(decoding: bytes, as: UTF8.self).lowercased()
            guard words.contains(word) else {
                throw ArgumentError("\(name) must be \(words.joined(separator: " or "))")
            }
            return Array(word.utf8)
        case .number(let range):
            guard let number = UInt64(String(decoding: bytes, as: UTF8.self)),
                range.contains(number)
            else {
                throw ArgumentError(
                    "\(name) must be a whole number from \(range.lowerBound) to \(range.upperBound)"
                )
            }
            return bytes
        }
    }
}
