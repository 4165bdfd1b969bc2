public import EdgeMemory
public import EdgeTypes

/// Writes the fields of a record or a snapshot row. Integers take eight bytes, little-endian.
public struct FieldWriter: Sendable {
    public private(set) var bytes: [UInt8] = []

    public init(capacity: Int = 96) { bytes.reserveCapacity(capacity) }

    public mutating func put(_ value: Int64) {
        withUnsafeBytes(of: value.littleEndian) { bytes.append(contentsOf: $0) }
    }

    /// A hash, or another number that uses all 64 bits.
    public mutating func put(bits: UInt64) { put(Int64(bitPattern: bits)) }

    /// Takes one byte.
    public mutating func put(flag: Bool) { bytes.append(flag ? 1 : 0) }

    public mutating func put(byte: UInt8) { bytes.append(byte) }

    /// Takes one byte more than the text has.
    public mutating func put(_ text: Text64) {
        bytes.append(text.count)
        withUnsafeBytes(of: text.words) {
            bytes.append(contentsOf: UnsafeRawBufferPointer(rebasing: $0[..<Int(text.count)]))
        }
    }

    /// Takes two bytes more than `blob` has.
    ///
    /// - Precondition: `blob` has at most 65,535 bytes.
    public mutating func put(blob: [UInt8]) { put(blob: blob[...]) }

    @_disfavoredOverload
    public mutating func put(blob: ArraySlice<UInt8>) {
        withUnsafeBytes(of: UInt16(blob.count).littleEndian) { bytes.append(contentsOf: $0) }
        bytes.append(contentsOf: blob)
    }

    /// The text's UTF-8 as a blob.
    public mutating func put(blob text: String) {
        var text = text
        text.withUTF8 { utf8 in
            withUnsafeBytes(of: UInt16(utf8.count).littleEndian) { bytes.append(contentsOf: $0) }
            bytes.append(contentsOf: utf8)
        }
    }

    public mutating func removeAll() { bytes.removeAll(keepingCapacity: true) }
}

/// Reads what a `FieldWriter` wrote. After a read has failed, all reads give zeros, so the caller
/// checks `isIntact` once, at the end.
public struct FieldReader {
    private let bytes: [UInt8]
    private var offset = 0
    public private(set) var isIntact = true

    public init(_ bytes: [UInt8]) { self.bytes = bytes }

    /// True while no read has failed and bytes are left.
    public var hasMore: Bool { isIntact && offset < bytes.count }
    /// True if no read has failed and every byte was read.
    public var isComplete: Bool { isIntact && offset == bytes.count }

    /// Marks the bytes as malformed.
    public mutating func fail() { isIntact = false }

    /// Fails if the value is outside `range`, and then gives the range's lower bound.
    public mutating func integer(in range: ClosedRange<Int64> = 0...(1 << 62)) -> Int64 {
        guard let field = take(8) else { return range.lowerBound }
        let value = bytes.withUnsafeBytes {
            Int64(littleEndian: $0.loadUnaligned(fromByteOffset: field.lowerBound, as: Int64.self))
        }
        if range.contains(value) { return value }
        isIntact = false
        return range.lowerBound
    }

    public mutating func bits() -> UInt64 { UInt64(bitPattern: integer(in: .min ... .max)) }

    public mutating func flag() -> Bool { take(1).map { bytes[$0.lowerBound] == 1 } ?? false }

    public mutating func byte() -> UInt8 { take(1).map { bytes[$0.lowerBound] } ?? 0 }

    public mutating func text() -> Text64 {
        guard let head = take(1), let field = take(Int(bytes[head.lowerBound])),
            let text = Text64(bytes, field)
        else {
            isIntact = false
            return Text64()
        }
        return text
    }

    public mutating func blob() -> [UInt8] {
        let field = blobSlice()
        return field.isEmpty ? [] : field.withUnsafeBytes { [UInt8]($0) }
    }

    /// As `blob`, without a copy. The slice keeps all of the bytes alive.
    public mutating func blobSlice() -> ArraySlice<UInt8> {
        guard let head = take(2)?.lowerBound,
            let field = take(Int(bytes[head]) | (Int(bytes[head + 1]) << 8))
        else { return [] }
        return bytes[field]
    }

    public mutating func skipBlob() {
        guard let head = take(2)?.lowerBound else { return }
        _ = take(Int(bytes[head]) | (Int(bytes[head + 1]) << 8))
    }

    /// Lets a type that was written to a `ByteSink` read itself.
    public mutating func nested<Result>(
        _ read: (inout SnapshotReader) throws -> Result
    ) -> Result? {
        let (result, used) = bytes[offset...].withUnsafeBytes { rest in
            var reader = SnapshotReader(rest)
            return (try? read(&reader), reader.offset)
        }
        if result == nil { isIntact = false } else { offset += used }
        return result
    }

    private mutating func take(_ count: Int) -> Range<Int>? {
        guard isIntact, count <= bytes.count - offset else {
            isIntact = false
            return nil
        }
        offset += count
        return (offset - count)..<offset
    }
}

extension Text64 {
    /// The same as `Hash64.text`, and faster in other modules.
    @inlinable
    func hash(salt: UInt64) -> UInt64 {
        withUnsafeBytes(of: words) {
            Hash64.bytes(UnsafeRawBufferPointer(rebasing: $0[..<Int(count)]), salt: salt)
        }
    }

    /// Copies part of an array; nil if that has more than 64 bytes.
    init?(_ bytes: [UInt8], _ range: Range<Int>) {
        guard range.count <= Self.capacity else { return nil }
        var words: Words = (0, 0, 0, 0, 0, 0, 0, 0)
        withUnsafeMutableBytes(of: &words) { target in
            bytes.withUnsafeBytes {
                target.copyMemory(from: UnsafeRawBufferPointer(rebasing: $0[range]))
            }
        }
        self.init(words: words, count: UInt8(range.count))
    }
}
