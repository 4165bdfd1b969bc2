import CLIShared
import EdgeAdmin
import EdgeTypes
import Foundation
import Pools
import Quantities

/// A command's arguments from flags or a pool file: the admin API's body, and how each value was read.
package struct PoolValues {
    package private(set) var body: CommandBody = [:]
    private var readings: [String] = []

    /// Every value as it was understood, so that a person sees a mistake.
    var summary: String { readings.joined(separator: ", ") }

    /// Reads a value by its argument's type. The node checks it against the other values.
    mutating func set(_ argument: PoolArgument, _ text: String) throws(QuantityError) {
        let key = argument.key
        switch argument.type {
        case .fen:
            let fen = try Money.fen(text)
            add(key, fen, "\(Money.text(fen)) (\(fen) fen)")
        case .slices where text.lowercased() == "auto": break
        case .count, .slices:
            let count = try Counts.read(text)
            add(key, count, "\(count)")
        case .seconds:
            let seconds = try Durations.seconds(text, in: 1...(Limits.holdMs / 1_000))
            // With its unit if it must be, so that the node does not take it for milliseconds.
            let isBare = seconds % 30_000 != 0
            add(
                key, isBare ? seconds as CommandBody.Argument : "\(seconds)s",
                Durations.text(ms: seconds * 1_000))
        case .opens: try setTime(key, text, as: .opening)
        case .closes: try setTime(key, text, as: .closing)
        case .regions where RegionRule.isAll(text): add(key, text, text)
        case .regions: setRegions(key, try Counts.weights(text))
        case .tiers:
            let prizes = Tier.list(text)?.map {
                "\($0.count) of \(Money.text($0.fen))"
                    + ($0.prize.isEmpty ? "" : " with \($0.prize)")
            }
            add(key, text, prizes?.joined(separator: " and ") ?? text)
        case .pool, .seed: body[key] = text
        case .order, .user, .region, .request, .refundID, .payment, .wallet, .feeWallet, .cursor,
            .choice, .tag, .name, .note, .items, .amounts, .otherCart, .tags:
            add(key, text, text)
        }
    }

    /// Takes a value whose quantity is in its base unit already. The summary leaves it out.
    mutating func setNormalized(_ argument: PoolArgument, _ text: String) {
        body[argument.key] = text
        if case .count = argument.type { body[argument.key] = Int64(text) }
        if case .fen = argument.type { body[argument.key] = Int64(text) }
    }

    mutating func setText(_ key: String, _ text: String) { add(key, text, text) }

    mutating func setRegions(_ key: String, _ weights: [(name: String, weight: Int64)]) {
        var object: [String: Int64] = [:]
        for (name, weight) in weights { object[name] = weight }
        add(key, object, weights.map { "\($0.name)=\($0.weight)" }.joined(separator: " "))
    }

    private mutating func setTime(_ key: String, _ text: String, as role: Moment.Role)
        throws(QuantityError)
    {
        switch try Moment(text, as: role) {
        case .unset: add(key, 0, role == .opening ? "at once" : "never")
        case .at(let unixMs):
            let isOtherZone = text.contains(":") && text != Readable.localTime(unixMs)
            add(key, unixMs, (isOtherZone ? "\(text) = " : "") + Readable.time(unixMs))
        case .after(let ms):
            // The node resolves it, once, so that repeating the command changes nothing.
            let ifNow = Readable.localTime((Readable.nowMs + ms) / 1_000 * 1_000)
            add(
                key, "+\(ms)ms",
                "\(Durations.text(ms: ms)) after this is first applied (\(ifNow) if that is now)")
        }
    }

    private mutating func add(_ key: String, _ value: CommandBody.Argument, _ reading: String) {
        body[key] = value
        readings.append("\(key) \(reading)")
    }
}
