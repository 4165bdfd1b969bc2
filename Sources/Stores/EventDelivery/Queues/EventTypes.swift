import EdgeTypes

/// A set of types of events, with a bit for each place in `EventType.allCases`.
package struct EventTypes: OptionSet, Hashable, Sendable {
    /// A type's place. Nodes send these to each other, so a new type goes at the end of `EventType`.
    package typealias Number = UInt8

    package static let wins = EventTypes([EventType.rainClaimed])

    static let names = EventType.allCases.map(\.rawValue)
    private static let numbers = Dictionary(
        uniqueKeysWithValues: names.enumerated().map { ($1, Number($0)) })

    package let rawValue: UInt64

    package init(rawValue: UInt64) { self.rawValue = rawValue }

    package init(_ types: [EventType]) {
        precondition(Self.names.count <= UInt64.bitWidth)
        rawValue = types.reduce(0) { $0 | (1 << Self.number(of: $1)) }
    }

    init(number: Number) { rawValue = 1 << number }

    static func number(of type: EventType) -> Number {
        guard let number = numbers[type.rawValue] else { preconditionFailure("an unlisted type") }
        return number
    }

    /// Nil for a type that this release does not know.
    package static func number(named name: String) -> Number? { numbers[name] }

    func has(_ number: Number) -> Bool { (rawValue >> number) & 1 == 1 }

    package var names: [String] {
        Self.names.indices.filter { has(Number($0)) }.map { Self.names[$0] }
    }
}
