import ArgumentParser
import EdgeTypes
import Foundation
import Quantities

/// A pool's options from flags or a pool file: the admin API's body, and how each value was read.
struct PoolValues {
    private(set) var body: [String: Any] = [:]
    private var readings: [String] = []

    /// Every value as it was understood, so that a person sees a mistake.
    var summary: String { readings.joined(separator: ", ") }

    init() {}

    /// - Parameter flags: names without dashes; a value is nil if the flag was not given.
    init(flags: [(String, String?)]) throws {
        for case (let key, let text?) in flags {
            do { try set(key, text) } catch { throw ValidationError("--\(key): \(error)") }
        }
    }

    /// Reads a value by the type of its key. The node checks it against the other values.
    mutating func set(_ key: String, _ text: String) throws(QuantityError) {
        switch key {
        case "amount", "min", "max", "price":
            let fen = try Money.fen(text)
            add(key, fen, "\(Money.text(fen)) (\(fen) fen)")
        case "slices" where text.lowercased() == "auto": break
        case "count", "units", "limit", "slices":
            let count = try Counts.read(text)
            add(key, count, "\(count)")
        case "hold":
            let seconds = try Durations.seconds(text, in: 1...(Limits.holdMs / 1_000))
            // With its unit if it must be, so that the node does not take it for milliseconds.
            let isBare = seconds % 30_000 != 0
            add(key, isBare ? seconds as Any : "\(seconds)s", Durations.text(ms: seconds * 1_000))
        case "opens", "closes": try setTime(key, text)
        case "regions": setRegions(try Counts.weights(text))
        case "id", "sku", "seed": body[key] = text
        default: add(key, text, text)
        }
    }

    mutating func setRegions(_ weights: [(name: String, weight: Int64)]) {
        var object: [String: Int64] = [:]
        for (name, weight) in weights { object[name] = weight }
        add("regions", object, weights.map { "\($0.name)=\($0.weight)" }.joined(separator: " "))
    }

    private mutating func setTime(_ key: String, _ text: String) throws(QuantityError) {
        switch try Moment(text, as: key == "opens" ? .opening : .closing) {
        case .unset: add(key, 0, key == "opens" ? "at once" : "never")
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

    private mutating func add(_ key: String, _ value: Any, _ reading: String) {
        body[key] = value
        readings.append("\(key) \(reading)")
    }

    /// Says on stderr how the values were read, and sends them.
    func send(_ method: String, _ path: String, key: String? = nil, _ options: AdminOptions)
        async throws
    {
        if !options.json, !readings.isEmpty { Console.note(summary) }
        options.done(try await options.client.require(method, path, body, key: key))
    }
}
