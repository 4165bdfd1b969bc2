import EdgeMemory
public import EdgeTypes

/// Decides whether a request may name a region.
///
/// The node that takes a request checks it before it forwards it. Stored names are never checked:
/// their shards do not depend on this list.
public struct KnownRegions: Sendable {
    public struct Rejection: Error, Hashable, Sendable {
        public let code: ErrorCode
        public let text: String
    }

    private let regions: [HomeRegion]

    public init(_ regions: [HomeRegion] = []) {
        self.regions = regions
    }

    public func contains(_ region: HomeRegion) -> Bool { regions.contains(region) }

    /// Nil if the region may be named, and for no region.
    public func rejection(of region: HomeRegion?) -> Rejection? {
        guard let region else { return nil }
        return contains(region) ? nil : unknown("region '\(region)'")
    }

    /// Finds the region of a `Request.walletRegion`.
    public func region(withKey key: UInt32) throws(Rejection) -> HomeRegion {
        guard let region = regions.first(where: { $0.key == key }) else {
            throw unknown("the wallet's region")
        }
        return region
    }

    /// A user's wallet in the region of a `Request.walletRegion`, which may be 0.
    public func wallet(of user: UserName, regionKey: UInt32) throws(Rejection) -> WalletName {
        let region = regionKey == 0 ? nil : try region(withKey: regionKey)
        guard let wallet = WalletName(user: user).at(region) else {
            throw Rejection(code: .badArgument, text: WalletName.regionalRule)
        }
        return wallet
    }

    private func unknown(_ what: String) -> Rejection {
        let known = regions.map(\.description).joined(separator: ", ")
        let remedy =
            known.isEmpty ? "name regions in a topology file first" : "the cluster has \(known)"
        return Rejection(code: .badArgument, text: "\(what) is unknown; \(remedy)")
    }
}

extension ShardLog {
    public var knownRegions: KnownRegions { KnownRegions(regions?.homes ?? []) }
}
