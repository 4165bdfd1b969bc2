import Foundation
import Synchronization
public import Timers

/// The IANA time zones as Foundation knows them. Names are case-sensitive.
///
/// On Linux the rules are the ICU data of the Swift runtime, not the host's tzdata, so nodes with
/// the same runtime agree, and new rules arrive only with a new runtime.
public struct SystemTimeZones: TimeZoneRules {
    /// Holds valid zones only. The database has about 600 names, so the limit is a safeguard.
    private static let cache = Mutex<[String: TimeZone]>([:])
    private static let cacheLimit = 1024
    private static let maximumNameBytes = 64
    private static let threeLetterNames: Set = [
        "CET", "EET", "EST", "GMT", "HST", "MET", "MST", "PRC", "ROC", "ROK", "UCT", "UTC", "WET",
    ]

    public init() {}

    public func offsetSeconds(in zone: String, atMs: Int64) -> Int? {
        // Whole seconds are exact in a `Double`, so rounding cannot move a clock change.
        let seconds = (Double(atMs) / 1000).rounded(.down)
        return Self.zone(named: zone)?.secondsFromGMT(for: Date(timeIntervalSince1970: seconds))
    }

    private static func zone(named name: String) -> TimeZone? {
        if let cached = cache.withLock({ $0[name] }) { return cached }
        guard couldBeIANAName(name), let zone = TimeZone(identifier: name) else { return nil }
        cache.withLock { zones in
            if zones.count >= cacheLimit { zones.removeAll(keepingCapacity: true) }
            zones[name] = zone
        }
        return zone
    }

    /// Rejects the misleading names that Foundation accepts beyond the IANA database.
    private static func couldBeIANAName(_ name: String) -> Bool {
        // Foundation takes a valid name followed by a NUL byte for a zone with offset zero.
        guard name.utf8.count <= maximumNameBytes, name.utf8.allSatisfy(isNameByte) else {
            return false
        }
        // Foundation reads CST as Chicago, not China, and BST as Bangladesh, not Britain.
        if name.utf8.count == 3 { return threeLetterNames.contains(name) }
        // Foundation's GMT+8 is east of Greenwich, whereas POSIX and Etc/GMT+8 mean west.
        if name.hasPrefix("GMT") || name.hasPrefix("UTC") {
            return ["GMT0", "GMT+0", "GMT-0"].contains(name)
        }
        return true
    }

    private static func isNameByte(_ byte: UInt8) -> Bool {
        let character = Character(Unicode.Scalar(byte))
        return character.isASCII
            && (character.isLetter || character.isNumber || "/_+-".contains(character))
    }
}
