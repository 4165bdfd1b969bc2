/// The kind of caller that created a pool.
public enum PoolMaker: UInt8, Sendable, CaseIterable {
    case backEnd = 1
    case staff
    /// The pool is a viewer's red packet.
    case viewer
    /// Our shop, which keeps the pool's id in its own database.
    case shop

    /// The maker's name in `INFO`.
    public var word: String { self == .backEnd ? "backend" : "\(self)" }

    public init?(word: String) {
        guard let maker = Self.allCases.first(where: { $0.word == word }) else { return nil }
        self = maker
    }

    /// Infers the maker from the id of a pool that has no recorded maker, as release 0.6 did.
    ///
    /// Stored pools depend on this rule, so it must never change. No other code may infer a maker
    /// from the shape of an id.
    public init(ofEarlierPool id: String, _ family: PoolFamily) {
        guard family == .rain else {
            self = id.hasPrefix("market:sale:") || id.hasPrefix("market:car:") ? .shop : .backEnd
            return
        }
        let parts = id.split(separator: "-")
        let isShows =
            parts.count == 3 && parts[0] == "show" && parts[1].allSatisfy(\.isNumber)
            && parts[2].count == 24 && parts[2].allSatisfy(\.isHexDigit)
        self = id.hasPrefix("rp-") ? .viewer : isShows ? .shop : .backEnd
    }
}

extension PoolDefinition {
    public var maker: PoolMaker {
        recordedMaker ?? PoolMaker(ofEarlierPool: name.description, kind.family)
    }

}

/// The byte that encodes a pool's durability (low four bits) and maker (high four bits) in
/// journals, messages and snapshots. In place of a maker, 15 says that an `OptionBlock` ends the
/// definition.
public struct DurabilityByte: Sendable {
    public let rawValue: UInt8

    public var durability: Durability { Durability(rawValue: rawValue & 15) ?? .journal }
    public var maker: PoolMaker? { PoolMaker(rawValue: rawValue >> 4) }
    public var hasOptionBlock: Bool { (rawValue >> 4) == 15 }

    public init(_ definition: PoolDefinition) {
        let high: UInt8 = definition.hasOptionBlock ? 15 : definition.recordedMaker?.rawValue ?? 0
        rawValue = definition.durability.rawValue | (high << 4)
    }

    public init?(rawValue: UInt8) {
        self.rawValue = rawValue
        guard Durability(rawValue: rawValue & 15) != nil,
            rawValue < 16 || maker != nil || hasOptionBlock
        else { return nil }
    }
}
