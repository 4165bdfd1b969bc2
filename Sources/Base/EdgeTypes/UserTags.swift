/// What a back end says that its user is: the hashes of the tags, held inline, so that a grab with
/// them costs no allocation.
public struct UserTags: BitwiseCopyable, Sendable {
    public static let capacity = 32

    /// Zero past `count`.
    private var hashes = InlineArray<32, UInt64>(repeating: 0)
    public private(set) var count = 0

    public init() {}

    public subscript(index: Int) -> UInt64 {
        precondition(index < count)
        return hashes[index]
    }

    /// - Precondition: `count` is below `capacity`.
    public mutating func append(hash: UInt64) {
        hashes[count] = hash
        count += 1
    }

    public func contains(hash: UInt64) -> Bool { (0..<count).contains { hashes[$0] == hash } }
}

extension UserTags: Hashable {
    public static func == (a: UserTags, b: UserTags) -> Bool {
        a.count == b.count && (0..<a.count).allSatisfy { a[$0] == b[$0] }
    }

    public func hash(into hasher: inout Hasher) {
        for index in 0..<count { hasher.combine(hashes[index]) }
    }
}
