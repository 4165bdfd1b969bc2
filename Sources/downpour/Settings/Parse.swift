import EdgeBus
import EdgeReconciler
import EdgeServer
import EdgeTypes
import Foundation
import HTTPCalls
import Quantities

/// What a value should have been.
struct Complaint: Error, CustomStringConvertible {
    /// An empty value would turn a check off, which is more likely an unfilled template.
    static let empty = Complaint("the value is empty; give one, or remove the setting")

    let description: String

    init(_ description: String) { self.description = description }
}

/// The parsers of settings' values.
package enum Parse {
    static func integer(_ text: String, _ range: ClosedRange<Int>) throws -> Int {
        Int(try Counts.read(text, in: Int64(range.lowerBound)...Int64(range.upperBound)))
    }

    static func bytes(_ text: String, _ range: ClosedRange<Int>) throws -> Int {
        Int(try Counts.bytes(text, in: Int64(range.lowerBound)...Int64(range.upperBound)))
    }

    package static func flag(_ text: String) throws -> Bool {
        switch text.lowercased() {
        case "true", "1", "yes", "on": true
        case "false", "0", "no", "off": false
        default: throw Complaint("expected true or false")
        }
    }

    static func serverURL(_ text: String) throws -> String {
        do { return try ClearText.checked(text) } catch { throw Complaint("\(error)") }
    }

    static func durability(_ text: String) throws -> Durability {
        for value in Durability.allCases where "\(value)" == text { return value }
        throw Complaint("expected memory, journal or replicated")
    }

    static func address(_ text: String) throws -> ClientListeners.Address {
        guard let colon = text.lastIndex(of: ":"),
            let port = Int(text[text.index(after: colon)...]), (0...65_535).contains(port)
        else { throw Complaint("expected HOST:PORT, such as 0.0.0.0:7600") }
        var host = String(text[..<colon])
        if host.hasPrefix("[") && host.hasSuffix("]") { host = String(host.dropFirst().dropLast()) }
        guard !host.isEmpty else { throw Complaint("expected HOST:PORT, such as 0.0.0.0:7600") }
        return ClientListeners.Address(host: host, port: port)
    }

    static func networks(_ text: String) throws -> [IPNetwork] {
        try text.split(separator: ",").map { part in
            guard let network = IPNetwork(String(part)) else {
                throw Complaint("\(part) is not a network such as 10.0.0.0/8 or fd00::/8")
            }
            return network
        }
    }

    /// `PER_SECOND` or `PER_SECOND:BURST`; 0 is off.
    static func rate(_ text: String) throws -> RateLimit {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false).map {
            (try? Counts.read($0)).flatMap { UInt32(exactly: $0) }
        }
        guard (1...2).contains(parts.count), let perSecond = parts[0], perSecond <= 1_000_000 else {
            throw Complaint("expected PER_SECOND or PER_SECOND:BURST, up to 1000000")
        }
        if perSecond == 0 { return .off }
        guard let burst = parts.count == 2 ? parts[1] : perSecond, (1...1_000_000).contains(burst)
        else { throw Complaint("expected PER_SECOND or PER_SECOND:BURST, up to 1000000") }
        return RateLimit(perSecond: perSecond, burst: burst)
    }

    /// The limits are written as the error shows them.
    static func durationMs(_ text: String, from least: String, to most: String) throws -> Int64 {
        let ms = try durationMs(text)
        guard try (durationMs(least)...durationMs(most)).contains(ms) else {
            throw Complaint("expected \(least) to \(most)")
        }
        return ms
    }

    package static func durationMs(_ text: String) throws -> Int64 {
        try Durations.milliseconds(text)
    }

    package static func closingIntervalMs(_ text: String) throws -> Int64 {
        try durationMs(text, from: "1s", to: "31d")
    }

    static func retentionMs(_ text: String) throws -> Int64? {
        if text == "off" { return nil }
        do { return try durationMs(text, from: "1s", to: "36500d") } catch let error as Complaint {
            throw Complaint("\(error), or off")
        }
    }

    static func fen(_ text: String) throws -> Int64 {
        try Money.fen(text, in: 1...Limits.amountFen)
    }

    static func ratio(_ text: String) throws -> Double {
        guard let ratio = Double(text), (0...1).contains(ratio) else {
            throw Complaint("expected a number from 0 to 1, such as 0.01")
        }
        return ratio
    }

    static func shards(_ text: String) throws -> Int {
        let shards = try integer(text, 1...Limits.shards)
        guard shards & (shards - 1) == 0 else { throw Complaint("expected a power of two") }
        return shards
    }

    static func choice(_ text: String, _ words: [String]) throws -> String {
        if words.contains(text) { return text }
        let others = words.dropLast().joined(separator: ", ")
        throw Complaint("expected \(others) or \(words[words.count - 1])")
    }

    static func word<Word: RawRepresentable<String>>(_ text: String, _ expected: String) throws
        -> Word
    {
        guard let word = Word(rawValue: text) else { throw Complaint("expected " + expected) }
        return word
    }

    /// The text without white space at its ends, unless that is empty.
    static func filled(_ text: String) throws -> String {
        let trimmed = text.trimmingCharacters(in: .whitespacesAndNewlines)
        guard !trimmed.isEmpty else { throw Complaint.empty }
        return trimmed
    }

    package static func audiences(_ text: String) -> [String] {
        text.split(separator: ",").map { $0.trimmingCharacters(in: .whitespacesAndNewlines) }
            .filter { !$0.isEmpty }
    }

    static func seeds(_ text: String) throws -> [GossipSeed] {
        try text.split(separator: ",").map { try GossipSeed(String($0)) }
    }

    /// A file may have one key a line.
    static func clusterKeys(_ text: String) throws -> ClusterKeys {
        try ClusterKeys(ring: text.split { $0 == "," || $0.isWhitespace }.joined(separator: ","))
    }

    static func externalWallets(_ text: String) throws -> Set<WalletName> {
        let wallets = try text.split(separator: ",").map { item in
            let name = item.trimmingCharacters(in: .whitespaces)
            guard let wallet = WalletName(name), wallet.kind == .external else {
                throw Complaint("expected wallets such as external:bank,external:alipay")
            }
            return wallet
        }
        return Set(wallets)
    }

    static func extraEvents(_ text: String) throws -> ExtraEvents {
        var events = ExtraEvents()
        for name in text.split(separator: ",") {
            guard let known = ExtraEvents.byName.first(where: { $0.name == name }) else {
                let names = ExtraEvents.byName.map(\.name).joined(separator: ", ")
                throw Complaint("expected a list of these events: \(names)")
            }
            events.insert(known.events)
        }
        return events
    }
}
