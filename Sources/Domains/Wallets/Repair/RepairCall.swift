import EdgeMachine
import EdgeTypes

/// A command about losses for one shard. Only nodes send these.
public struct RepairCall: Sendable {
    /// This many of the largest corrections fit into a command.
    static let correctionLimit = 20

    public let command: WalletCommand
    public let shard: ShardID
    /// The arguments after the shard, as in RESP.
    private let values: [String]

    /// Asks for the shard's `ShardBooks`.
    public static func cut(_ shard: ShardID) -> RepairCall {
        RepairCall(command: .cut, shard: shard, values: [])
    }

    /// Makes the shard's debits wait, unless that was done for this report before.
    ///
    /// - Parameter logEnd: the last sequence that the report knows of.
    public static func suspend(_ shard: ShardID, logEnd: UInt64, sinceMs: UnixMs) -> RepairCall {
        RepairCall(command: .suspend, shard: shard, values: ["\(logEnd)", "\(max(0, sinceMs))"])
    }

    /// Lets the shard's debits go on without a repair.
    ///
    /// - Parameter seen: the call does nothing if the shard has had a loss since.
    public static func resume(_ shard: ShardID, seen: ShardBooks) -> RepairCall {
        RepairCall(command: .resume, shard: shard, values: ["\(seen.loss.fingerprint)"])
    }

    /// The reply is the shard's next version.
    static func repair(_ shard: ShardID, version: Int64, _ corrections: [Correction]) -> RepairCall
    {
        var fields = FieldWriter()
        for correction in corrections { correction.write(to: &fields) }
        let letters = fields.bytes.flatMap { [letter + ($0 >> 4), letter + ($0 & 15)] }
        let rest = letters.isEmpty ? [] : [String(decoding: letters, as: UTF8.self)]
        return RepairCall(command: .repair, shard: shard, values: ["\(version)"] + rest)
    }

    /// The command's name and its arguments.
    public var words: [String] { [command.declared.spec.name, "\(shard)"] + values }

    public func arguments() throws(ArgumentError) -> CommandArguments {
        try CommandArguments(command.declared.spec, words: words.dropFirst().map { Array($0.utf8) })
    }

    /// Corrections travel as text, with one of the 16 letters from this one for each half of a byte.
    private static let letter = UInt8(ascii: "a")

    /// Nil if the argument is malformed.
    static func corrections(_ letters: [UInt8]) -> [Correction]? {
        let halves = letters.map { $0 &- letter }
        guard halves.count % 2 == 0, halves.allSatisfy({ $0 < 16 }) else { return nil }
        let starts = stride(from: 0, to: halves.count, by: 2)
        var reader = FieldReader(starts.map { (halves[$0] << 4) | halves[$0 + 1] })
        var corrections: [Correction] = []
        while reader.hasMore { corrections.append(Correction(reading: &reader)) }
        return reader.isComplete ? corrections : nil
    }
}
