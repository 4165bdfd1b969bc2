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

    /// By place in the spec: where the value begins in `encoded` (0 if it was left out), and ends.
    private var starts = SIMD16<Int32>()
    private var ends = SIMD16<Int32>()

    /// Reads the words that follow the command's name in RESP or on the command line.
    public init(_ spec: CommandSpec, words: [[UInt8]]) throws(ArgumentError) {
        let starts = words.reduce(into: [0]) { $0.append($0[$0.count - 1] + $1.count) }
        let result = Array(words.joined()).withUnsafeBytes { bytes in
            Result { () throws(ArgumentError) in
                try Self(
                    spec.arguments, bytes, count: words.count,
                    word: { starts[$0]..<starts[$0 + 1] }, usage: { spec.usage })
            }
        }
        self = try result.get()
        try check()
    }

    /// Assigns words to arguments, without checking their values.
    ///
    /// - Parameter storage: an empty array to write to.
    init(
        _ declared: [CommandSpec.Argument], _ bytes: UnsafeRawBufferPointer, count: Int,
        storage: consuming [UInt8] = [], word: (Int) -> Range<Int>, usage: () -> String
    ) throws(ArgumentError) {
        self.declared = declared
        let required = declared.indices.count { declared[$0].form == .positional }
        var wrongCount: ArgumentError { .init("wrong number of arguments; use \(usage())") }
        guard count >= required else { throw wrongCount }
        let size = (0..<required).reduce(0) { $0 + 5 + word($1).count }
        // A swap, because an assignment would leave two owners, and the first option would copy.
        swap(&encoded, &storage)
        encoded.reserveCapacity(size + Self.spareBytes)
        encoded.append(contentsOf: repeatElement(0, count: size))
        encoded.withUnsafeMutableBytes { target in
            var used = 0
            for place in 0..<required {
                let value = UnsafeRawBufferPointer(rebasing: bytes[word(place)])
                target[used] = UInt8(place)
                target.storeBytes(
                    of: UInt32(value.count).littleEndian, toByteOffset: used + 1, as: UInt32.self)
                UnsafeMutableRawBufferPointer(rebasing: target[(used + 5)...]).copyMemory(
                    from: value)
                used += 5 + value.count
            }
        }
        findValues()
        var index = required
        func next() throws(ArgumentError) -> UnsafeRawBufferPointer {
            guard index < count else { throw wrongCount }
            index += 1
            return UnsafeRawBufferPointer(rebasing: bytes[word(index - 1)])
        }
        // The words up to the first option become one value, separated by commas.
        if index < count, required < declared.count, declared[required].form == .oneOrMore {
            let keywords = declared.filter(\.hasKeyword).map(\.name.utf8)
            func isKeyword(_ text: Slice<UnsafeRawBufferPointer>) -> Bool {
                keywords.contains { $0.elementsEqual(text) { $0 == $1 | 0x20 } }
            }
            var list = [UInt8](try next())
            while index < count, !isKeyword(bytes[word(index)]) {
                list.append(UInt8(ascii: ","))
                list.append(contentsOf: try next())
            }
            list.withUnsafeBytes { append(required, $0) }
        }
        while index < count {
            let first = try next()
            let keyword = String(decoding: first.prefix(64), as: UTF8.self).lowercased()
            if let place = place(of: keyword), declared[place].hasKeyword, range(place) == nil {
                append(place, try next())
                let hasSecond = declared.dropFirst(place + 1).first?.form == .second
                if hasSecond { append(place + 1, try next()) }
            } else if index == required + 1, declared.dropFirst(required).first?.form == .optional {
                append(required, first)
            } else if index == count {
                throw wrongCount
            } else {
                throw ArgumentError("argument \(index) is unknown or repeated; use \(usage())")
            }
        }
    }

    /// Takes arguments by name. A missing request id means none. The name `actor` gives the actor,
    /// so it must not come from a client.
    public init(_ spec: CommandSpec, named given: [String: [UInt8]]) throws(ArgumentError) {
        declared = spec.arguments
        encoded.reserveCapacity(24 * declared.count)
        for place in declared.indices {
            given[declared[place].name]?.withUnsafeBytes { append(place, $0) }
        }
        if spec.recordsActor, let actor = given["actor"] { attribute(to: actor) }
        try check()
    }

    /// No arguments yet, for a listener's own step. It sets them with `put`, and the shard checks them.
    ///
    /// - Parameter capacity: the bytes of the values, and 5 more for each.
    public init(for command: DeclaredCommand, capacity: Int) {
        declared = command.arguments
        encoded.reserveCapacity(capacity)
    }

    /// Reads the `encoded` form, which may have come from another node.
    init(_ declared: [CommandSpec.Argument], encoded: [UInt8]) throws(ArgumentError) {
        self.declared = declared
        self.encoded = encoded
        findValues()
        try check()
    }

    /// Nil for an option that was left out, and for the request id `-`.
    public subscript(name: String) -> [UInt8]? { value(name).map { Array($0) } }

    public func text(_ name: String) -> String? {
        value(name).map { String(decoding: $0, as: UTF8.self) }
    }

    private func value(_ name: String) -> ArraySlice<UInt8>? {
        guard let place = place(of: name), let range = range(place) else { return nil }
        let bytes = encoded[range]
        switch declared[place].kind {
        case .request: return bytes.count == 1 && bytes.first == UInt8(ascii: "-") ? nil : bytes
        case .choice: return ArraySlice(String(decoding: bytes, as: UTF8.self).lowercased().utf8)
        case .id, .label, .user, .json, .number, .text: return bytes
        }
    }

    public func number(_ name: String) -> UInt64? {
        place(of: name).flatMap(range).flatMap(number)
    }

    /// The option `WAIT`; 0 without it. It is limited, since it may not have been checked yet.
    public var waitMs: Int64 { Int64(min(number("wait") ?? 0, 3_600_000)) }

    /// An argument of the kind `id` or `label`; empty if it was left out.
    public func name(_ name: String) -> Text64 { place(of: name).map(text64) ?? Text64() }

    /// Reads the argument at a place of the spec without copying it; nil if it was left out.
    @inlinable @inline(__always)
    public func read<Result>(at place: Int, _ body: (UnsafeRawBufferPointer) -> Result?) -> Result?
    {
        guard let range = range(place) else { return nil }
        return encoded.withUnsafeBytes { body(UnsafeRawBufferPointer(rebasing: $0[range])) }
    }

    /// The argument at a place of the spec, if it was given and is a whole number.
    public func number(at place: Int) -> UInt64? { range(place).flatMap(number) }

    /// As `name(_:)`, by the argument's place in the spec, which is quicker.
    public func name(at place: Int) -> Text64 { text64(place) }

    /// The argument at a place of the spec, without a copy; empty if it was left out.
    public func bytes(at place: Int) -> ArraySlice<UInt8> { encoded[range(place) ?? 0..<0] }

    /// The routing key. A long one is shortened with a hash.
    var firstName: Text64 {
        guard let range = range(0), range.count > Text64.capacity else { return text64(0) }
        return read(at: 0) { RequestID.shortened($0) } ?? Text64()
    }

    /// The routing key of a command whose first argument may be any text, as a user's id may.
    public func key() throws(ArgumentError) -> Text64 {
        let isValid = read(at: 0) { bytes in
            (1...Limits.userBytes).contains(bytes.count)
                && (bytes.allSatisfy { $0 < 0x80 }
                    || String(validating: bytes, as: UTF8.self) != nil)
        }
        guard isValid == true else {
            throw ArgumentError(
                "\(declared[0].name) must be 1 to \(Limits.userBytes) bytes of UTF-8")
        }
        return firstName
    }

    // MARK: The actor

    /// No spec declares this place, so a client cannot fill it, and earlier releases ignore it.
    private static let actorPlace = 15
    /// Room for a usual actor, so that adding it allocates nothing.
    private static let spareBytes = 24

    /// Who sent the command, as its listener knows them; empty if the listener did not say.
    public var actor: Text64 { text64(Self.actorPlace) }

    /// Sets the actor to the first 64 bytes of a name.
    public mutating func attribute(to name: [UInt8]) {
        precondition(declared.count <= Self.actorPlace)
        name.prefix(Text64.capacity).withUnsafeBytes { append(Self.actorPlace, $0) }
    }

    public mutating func attribute(to name: Text64) {
        precondition(declared.count <= Self.actorPlace)
        name.withBytes { append(Self.actorPlace, $0) }
    }

    // MARK: The encoded form

    /// Sets the argument at a place of the spec.
    public mutating func put(_ value: UnsafeRawBufferPointer, at place: Int) {
        precondition(place < declared.count, "the spec has no such argument")
        precondition(starts[place] == 0, "an argument is given twice")
        append(place, value)
    }

    public mutating func put(_ text: String, at place: Int) {
        var text = text
        text.withUTF8 { put(UnsafeRawBufferPointer($0), at: place) }
    }

    public mutating func put(_ number: UInt64, at place: Int) { put(String(number), at: place) }

    private mutating func append(_ place: Int, _ value: UnsafeRawBufferPointer) {
        encoded.append(UInt8(place))
        withUnsafeBytes(of: UInt32(value.count).littleEndian) { encoded.append(contentsOf: $0) }
        starts[place] = Int32(encoded.count)
        encoded.append(contentsOf: value)
        ends[place] = Int32(encoded.count)
    }

    private func place(of name: String) -> Int? {
        declared.indices.first { declared[$0].name == name }
    }

    @usableFromInline
    func range(_ place: Int) -> Range<Int>? {
        starts[place] == 0 ? nil : Int(starts[place])..<Int(ends[place])
    }

    private mutating func findValues() {
        (starts, ends) = encoded.withUnsafeBytes { bytes in
            var (starts, ends, offset) = (SIMD16<Int32>(), SIMD16<Int32>(), 0)
            while bytes.count - offset >= 5 {
                let place = Int(bytes[offset])
                let length = bytes.loadUnaligned(fromByteOffset: offset + 1, as: UInt32.self)
                let end = offset + 5 + Int(UInt32(littleEndian: length))
                guard end <= bytes.count, place < starts.scalarCount else { break }
                (starts[place], ends[place]) = (Int32(offset + 5), Int32(end))
                offset = end
            }
            return (starts, ends)
        }
    }

    private func text64(_ place: Int) -> Text64 {
        range(place).flatMap { Text64(encoded, $0) } ?? Text64()
    }

    private func number(_ range: Range<Int>) -> UInt64? {
        encoded.withUnsafeBufferPointer { bytes in
            let hasSign = !range.isEmpty && bytes[range.lowerBound] == UInt8(ascii: "+")
            let first = range.lowerBound + (hasSign ? 1 : 0)
            var value: UInt64 = 0
            for index in first..<range.upperBound {
                let digit = UInt64(bytes[index] &- UInt8(ascii: "0"))
                // Nineteen digits cannot overflow.
                guard digit < 10, index &- first < 19 || value <= (.max - digit) / 10 else {
                    return nil
                }
                value = value &* 10 &+ digit
            }
            return first == range.upperBound ? nil : value
        }
    }

    // MARK: Checks

    func check() throws(ArgumentError) {
        for place in declared.indices {
            guard let range = range(place) else {
                if !declared[place].isRequired || declared[place].kind == .request { continue }
                throw ArgumentError("\(declared[place].name) is required")
            }
            if let rule = brokenRule(declared[place].kind, declared[place].regionPlace, range) {
                throw ArgumentError("\(declared[place].name) must be \(rule)")
            }
        }
    }

    /// What the value must be; nil if it is that.
    private func brokenRule(
        _ kind: CommandSpec.Argument.Kind, _ region: CommandSpec.Argument.RegionPlace?,
        _ range: Range<Int>
    ) -> String? {
        func consists(ofAtMost most: Int, _ isAllowed: (UInt8) -> Bool) -> Bool {
            (1...most).contains(range.count)
                && encoded.withUnsafeBufferPointer { $0[range].allSatisfy(isAllowed) }
        }
        func isPrintable(most: Int) -> Bool { consists(ofAtMost: most) { $0 >= 0x20 && $0 < 0x7f } }
        switch kind {
        case .user, .json, .text: return nil
        case .id where region == .whole:
            return HomeRegion(encoded[range]) == nil ? HomeRegion.rule : nil
        case .id:
            let isName =
                consists(ofAtMost: Text64.capacity, PoolDraft.isNameByte)
                || (region == .inID && Text64(encoded, range).map(PoolDraft.isID) == true)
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
