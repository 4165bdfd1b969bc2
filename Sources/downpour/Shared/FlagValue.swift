import Quantities

/// The readers of `Quantities`, for the `transform` of an option.
package enum FlagValue {
    package static func count(_ text: String) throws -> Int { Int(try Counts.read(text)) }
    package static func count64(_ text: String) throws -> Int64 { try Counts.read(text) }
    package static func unsigned(_ text: String) throws -> UInt64 { UInt64(try Counts.read(text)) }
    package static func fen(_ text: String) throws -> Int64 { try Money.fen(text) }

    /// A duration, or a number of seconds.
    package static func seconds(_ text: String) throws -> Int {
        Int(try Durations.seconds(text, in: 0...1_000_000_000))
    }
}
