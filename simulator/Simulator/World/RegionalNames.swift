import EdgeTypes

/// Which regions the names of the wallets' workload carry.
public enum RegionalNames: String, CaseIterable, Sendable, Codable {
    /// Some names are in `r0`, some in `r1`, and some in neither.
    case mixed
    /// All are in `r0`, and the other regions are cut off for as long as faults last.
    case local
}

extension Scenario {
    /// The region of a user, wallet, room or pool with this plain name.
    func region(of name: String) -> HomeRegion? {
        guard let regionalNames else { return nil }
        let number = regionalNames == .local ? 0 : name.utf8.reduce(0) { $0 + Int($1) } % 3
        return number == 2 ? nil : HomeRegion("r\(number)".utf8)
    }

    /// The id of a room or a pool, with its region.
    func id(_ name: String) -> String { region(of: name).map { "\(name)@\($0)" } ?? name }

    /// A wallet's name, with its region.
    func wallet(_ name: String) -> String {
        WalletName(name)?.at(region(of: name))?.description ?? name
    }

    func wallet(ofUser user: String) -> String { wallet("user:\(user)") }
    func walletRegion(ofUser user: String) -> HomeRegion? { region(of: "user:\(user)") }

    /// The words that a back end adds to a command for this user.
    func walletOption(ofUser user: String) -> [String] {
        walletRegion(ofUser: user).map { ["WALLET_REGION", "\($0)"] } ?? []
    }

    /// The node that should lead a shard. The shards of a region's names are in that region.
    func firstNode(of shard: Int) -> Int {
        guard regionalNames != nil,
            let region = clusterRegions?.homes.firstIndex(where: {
                $0.group.contains(ShardID(shard), of: shards)
            })
        else { return shard % nodes }
        return region + regions * (shard % (nodes / regions))
    }

    /// The requests that a core may have passed on. The usual limit is tiny, so that runs reach it;
    /// a local show has the server's, because its oracle accepts no `TRYAGAIN`. A lookup of an
    /// archived pool asks all its slices at once, so the limit must cover a slice on each shard.
    var mostForwards: Int {
        if regionalNames == .local { return 65_536 }
        return max(SimulatedCore.mostForwards, has(.peak) ? shards : 0)
    }

    /// Why the scenario cannot have regional names; nil if it can.
    public var regionalNamesProblem: String? {
        let fits = regions >= 2 && shards >= 8 * regions && nodes >= regions * replicas
        return fits && hasWallets
            ? nil
            : "needs domains: [wallets] and at least 2 regions, each with 8 shards and all copies"
    }
}

extension FaultPlan {
    /// Names the cut in draws: no kind of faults has this number.
    private static let regionCutID: UInt64 = 1 << 33

    /// The cut of `RegionalNames.local`.
    static func regionCut(_ window: Range<UInt64>, _ scenario: Scenario) -> [Fault] {
        guard scenario.regionalNames == .local else { return [] }
        return (0..<scenario.nodes).filter { $0 % scenario.regions != 0 }.map { node in
            Fault(
                kind: .busCut, startNs: window.lowerBound, endNs: window.upperBound, node: node,
                magnitude: 1, id: (regionCutID << 16) + UInt64(node))
        }
    }
}
