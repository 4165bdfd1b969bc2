/// Emptied arrays that are kept for their storage, so that a warm core allocates none.
public struct SpareArrays<Element: Sendable>: Sendable {
    @usableFromInline var arrays: [[Element]] = []

    /// One for each request of a full step.
    @inlinable static var limit: Int { 1_024 }
    /// A larger array is freed, so the spares take at most 512 KiB.
    @inlinable static var largestBytes: Int { 512 }

    @inlinable
    public init() {}

    /// An empty array, with storage if any is spare.
    @inlinable
    public mutating func take() -> [Element] { arrays.popLast() ?? [] }

    /// Keeps an array's storage. If the array has another owner, that one keeps its elements.
    @inlinable
    public mutating func giveBack(_ array: consuming [Element]) {
        guard arrays.count < Self.limit,
            array.capacity * MemoryLayout<Element>.stride <= Self.largestBytes
        else { return }
        array.removeAll(keepingCapacity: true)
        arrays.append(array)
    }
}
