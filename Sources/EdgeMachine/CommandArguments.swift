public import EdgeTypes
import EdgeWire

/// Why a command's arguments were rejected. The text names the argument and what it must be.
public struct ArgumentError: Error, Hashable, Sendable, CustomStringConvertible {
    public var description: String

    public init(_ description: String) { self.description = description }
}

/// The arguments of one command, checked against its `CommandSpec`.
public struct CommandArguments: Sendable {
    private let declared: [CommandSpec.Argument]
    /// For each argument that was given: its place in the spec (1 byte), its length (4), its bytes.
    public private(set) var encoded: [UInt8] = []

    /// Reads the words that follow the command's name in RESP or on the command line.
    ///
    /// - Parameter word: the range in `bytes` of the word with an index below `count`.
    public init(
        _ spec: CommandSpec, _ bytes: UnsafeRawBufferPointer, count: Int, word: (Int) -> Range<Int>
    ) throws(ArgumentError) {
        declared = spec.arguments
        let required = declared.indices.count { !declared[$0].isOption }
        guard count >= required, (count - required) % 2 == 0 else {
            throw ArgumentError("wrong number of arguments; use \(spec.usage)")
        }
        encoded.reserveCapacity(96)
        for index in 0..<required {
            append(index, UnsafeRawBufferPointer(rebasing: bytes[word(index)]))
        }
        for index in stride(from: required, to: count, by: 2) {
            let keyword = String(decoding: bytes[word(index)].prefix(64), as: UTF8.self)
            guard let place = place(of: keyword.lowercased()), place >= required,
                range(place) == nil
            else {
                throw ArgumentError(
                    "argument \(index + 1) is unknown or repeated; use \(spec.usage)")
            }
            append(place, UnsafeRawBufferPointer(rebasing: bytes[word(index + 1)]))
        }
        try check()
    }

    public init(_ spec: CommandSpec, words: [[UInt8]]) throws(ArgumentError) {
        let starts = words.reduce(into: [0]) { $0.append($0[$0.count - 1] + $1.count) }
        let result = Array(words.joined()).withUnsafeBytes { bytes in
            Result { () throws(ArgumentError) in
                try Self(spec, bytes, count: words.count) { starts[$0]..<starts[$0 + 1] }
            }
        }
        self = try result.get()
    }

    /// Takes arguments by name. A missing request id means none.
    public init(_ spec: CommandSpec, named given: [String: [UInt8]]) throws(ArgumentError) {
        declared = spec.arguments
        for place in declared.indices {
            given[declared[place].name]?.withUnsafeBytes { append(place, $0) }
        }
        try check()
    }

    /// Reads the `encoded` form, which may have come from another node.
    public init(_ spec: CommandSpec, encoded: [UInt8]) throws(ArgumentError) {
        declared = spec.arguments
        self.encoded = encoded
        try check()
    }

    /// Nil for an option that was left out, and for the request id `-`.
    public subscript(name: String) -> [UInt8]? {
        guard let place = place(of: name), let range = range(place) else { return nil }
        let bytes = Array(encoded[range])
        switch declared[place].kind {
        case .request: return bytes == [UInt8(ascii: "-")] ? nil : bytes
        case .choice: return Array(String(decoding: bytes, as: UTF8.self).lowercased().utf8)
        case .id, .label, .user, .json, .number, .text: return bytes
        }
    }

    public func text(_ name: String) -> String? {
        self[name].map { String(decoding: $0, as: UTF8.self) }
    }

    public func number(_ name: String) -> UInt64? {
        place(of: name).flatMap(range).flatMap(number)
    }

    /// An argument of the kind `id` or `label`; empty if it was left out.
    public func name(_ name: String) -> Text64 { place(of: name).map(text64) ?? Text64() }

    /// The routing key.
    var firstName: Text64 { text64(0) }

    // MARK: The encoded form

    private mutating func append(_ place: Int, _ value: UnsafeRawBufferPointer) {
        encoded.append(UInt8(place))
        withUnsafeBytes(of: UInt32(value.count).littleEndian) { encoded.append(contentsOf: $0) }
        encoded.append(contentsOf: value)
    }

    private func place(of name: String) -> Int? {
        declared.indices.first { declared[$0].name == name }
    }

    private func range(_ place: Int) -> Range<Int>? {
        encoded.withUnsafeBytes { bytes in
            var offset = 0
            while bytes.count - offset >= 5 {
                let length = bytes.loadUnaligned(fromByteOffset: offset + 1, as: UInt32.self)
                let end = offset + 5 + Int(UInt32(littleEndian: length))
                guard end <= bytes.count else { return nil }
                if Int(bytes[offset]) == place { return (offset + 5)..<end }
                offset = end
            }
            return nil
        }
    }

    private func text64(_ place: Int) -> Text64 {
        range(place).flatMap { Text64(encoded, $0) } ?? Text64()
    }

    private func number(_ range: Range<Int>) -> UInt64? {
        let hasSign = !range.isEmpty && encoded[range.lowerBound] == UInt8(ascii: "+")
        let digits = range.dropFirst(hasSign ? 1 : 0)
        var value: UInt64 = 0
        for index in digits {
            let digit = UInt64(encoded[index] &- UInt8(ascii: "0"))
            guard digit < 10, value <= (UInt64.max - digit) / 10 else { return nil }
            value = value * 10 + digit
        }
        return digits.isEmpty ? nil : value
    }

    // MARK: Checks

    private func check() throws(ArgumentError) {
        for place in declared.indices {
            guard let range = range(place) else {
                if declared[place].isOption || declared[place].kind == .request { continue }
                throw ArgumentError("\(declared[place].name) is required")
            }
            if let rule = brokenRule(declared[place].kind, range) {
                throw ArgumentError("\(declared[place].name) must be \(rule)")
            }
        }
    }

    /// What the value must be; nil if it is that.
    private func brokenRule(_ kind: CommandSpec.Argument.Kind, _ range: Range<Int>) -> String? {
        func isPrintable(most: Int) -> Bool {
            (1...most).contains(range.count)
                && range.allSatisfy { encoded[$0] >= 0x20 && encoded[$0] < 0x7f }
        }
        switch kind {
        case .user, .json, .text: return nil
        case .id:
            let isName = Text64(encoded, range).map(PoolDraft.isName) ?? false
            return isName ? nil : "1 to 64 of A-Z a-z 0-9 . _ : -"
        case .label: return isPrintable(most: 64) ? nil : "1 to 64 printable ASCII characters"
        case .request:
            return isPrintable(most: 255) ? nil : "1 to 255 printable bytes, or - for none"
        case .choice(let words):
            let word = String(decoding: encoded[range], as: UTF8.self).lowercased()
            return words.contains(word) ? nil : words.joined(separator: " or ")
        case .number(let limits):
            if let value = number(range), limits.contains(value) { return nil }
            return "a whole number from \(limits.lowerBound) to \(limits.upperBound)"
        }
    }
}
