/// How long after the last grant or payment the money has arrived everywhere.
public struct Settlement: Codable, Sendable {
    /// Raw values are the keys of an SLO.
    public enum Destination: String, Sendable, CaseIterable { case wallets, store, consumers }

    public var storeSeconds: Double
    /// Wins that reach no wallet, because a shard on their way was lost with its only copy.
    public var uncredited: Int
    /// Nodes without a backup that were lost before the store had their rows.
    public var nodesLostWithRows: Int
    /// Nil without a funded rain, as is the next.
    public var walletsSeconds: Double?
    /// The longest wait of a slice's debit at an event loop that holds an escrow.
    public var escrowWaitSeconds: Double?
    /// Nil if the scenario has no consumers.
    public var consumersSeconds: Double?

    func seconds(until destination: Destination) -> Double? {
        switch destination {
        case .wallets: walletsSeconds
        case .store: storeSeconds
        case .consumers: consumersSeconds
        }
    }

    /// - Parameter isWhole: false if some shards have no copy left.
    func sentence(isWhole: Bool) -> String {
        let times = Destination.allCases.compactMap { destination in
            seconds(until: destination).map {
                "\(destination.place) after \(Text.duration(ms: $0 * 1_000))"
            }
        }
        let subject = isWhole ? "everything" : "what the surviving shards have"
        return "From the last grant or payment, \(subject) is \(times.joined(separator: ", "))."
    }

    /// Nil unless an escrow's loop is over a second behind.
    var escrowLimit: String? {
        guard let seconds = escrowWaitSeconds, seconds > 1 else { return nil }
        return "All slices of a rain report to the event loop of its escrow, which falls "
            + "\(Text.duration(ms: seconds * 1_000)) behind. That loop also has the rain's treasury, and "
            + "a real node may lose its leases meanwhile. Split the rain into several, or use fewer slices."
    }

    /// The delays that are long, unless the SLO says how long they may be.
    func warnings(_ scenario: CapacityScenario) -> [String] {
        var warnings = escrowLimit.map { [$0] } ?? []
        for destination in Destination.allCases where scenario.mostSettlingNs[destination] == nil {
            guard let seconds = seconds(until: destination), seconds > destination.longSeconds
            else { continue }
            warnings.append(
                "It takes \(Text.duration(ms: seconds * 1_000)) after the last grant or payment until everything is "
                    + "\(destination.place). The verdict ignores that unless the `slo` has `\(destination)`."
            )
        }
        if uncredited > 0 {
            warnings.append(
                "No wallet gets \(Text.count(uncredited, "win")), because a lost node had the only copy of a shard."
            )
        }
        if nodesLostWithRows > 0 {
            warnings.append(
                "The store never gets the last rows of \(Text.count(nodesLostWithRows, "lost node")), because there is no backup."
            )
        }
        return warnings
    }
}

extension Settlement.Destination {
    var place: String {
        switch self {
        case .wallets: "in wallets"
        case .store: "in SQL"
        case .consumers: "with consumers"
        }
    }

    /// Winners look at their wallets at once; reports and back ends can wait longer.
    var longSeconds: Double { self == .wallets ? 10 : 60 }

    var remedy: String {
        switch self {
        case .wallets:
            "Slices gather wins for 0.4 to 2 s. Fewer `shards` get the money into wallets sooner."
        case .store:
            "A row waits up to 250 ms for its batch. Beyond that, the store needs more `rows` a second, or more "
                + "`writer-rows` if most rows come from one node."
        case .consumers:
            "The `consumers` need more `events` a second. Without `after: commit`, they also wait until "
                + "the store has each event."
        }
    }
}
