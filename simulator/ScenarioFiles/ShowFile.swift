import CapacitySimulator
import EdgeTypes
public import StrictYAML

/// Scenarios of kind `show`. `Sources/Manual/operating/Shows.md` lists the keys.
public enum ShowFile {
    private static let secondNs: UInt64 = 1_000_000_000
    private static let longestNs = 6 * 3_600 * secondNs
    /// A room announces no more.
    private static let mostPools = 200

    public static func read(_ root: StrictValue) throws(StrictYAMLError) -> ShowScenario {
        try root.map { (map) throws(StrictYAMLError) in
            _ = try map.required("kind").choice(ScenarioKind.self)
            let name = try map.required("name").title()
            var show = try read(&map, name: name, isComplete: true)
            try map.optional("slo")?.map { (slo) throws(StrictYAMLError) in
                try readSLO(&slo, into: &show)
            }
            return show
        }
    }

    /// Reads the keys that a show's file shares with a capacity scenario's `show`.
    ///
    /// - Parameter isComplete: false if the capacity scenario has the pools. Without `join`, all
    ///   viewers are then in the room beforehand.
    static func read(
        _ map: inout StrictMap, name: String, isComplete: Bool
    ) throws(StrictYAMLError) -> ShowScenario {
        let durationNs = try time(map.required("duration"), secondNs...longestNs, "1s to 6h")
        var show = ShowScenario(
            name: name,
            viewers: try map.required("viewers").count(in: 1...ShowScenario.mostViewers),
            durationNs: durationNs)
        if let value = map.optional("join") {
            show.joinNs = try moment(value, of: show)
        } else if !isComplete {
            show.presentShare = 1
        }
        if let value = map.optional("present") { show.presentShare = try value.ratio() }
        if let value = map.optional("page") { show.followsPage = try value.bool() }
        if let value = map.optional("seed") { show.seed = try value.count() }
        if let value = map.optional("pools") { show.pools = try pools(value, of: show) }
        if let value = map.optional("mix") {
            show.mix = try mix(value, of: show, hasOwnPools: isComplete)
        }
        return show
    }

    private static func mix(
        _ value: StrictValue, of show: ShowScenario, hasOwnPools: Bool
    ) throws(StrictYAMLError) -> [ShowScenario.Activity: ShowScenario.Habit] {
        try value.map { (map) throws(StrictYAMLError) in
            var mix = show.mix
            for activity in ShowScenario.Activity.allCases {
                guard let entry = map.optional(activity.rawValue) else { continue }
                let habit = try entry.map { (fields) throws(StrictYAMLError) in
                    try Self.habit(&fields, usual: mix[activity], of: show)
                }
                let needed: ShowScenario.Pool.Kind? =
                    activity == .stock ? .sale : activity == .winners ? .rain : nil
                if hasOwnPools, let needed, habit.share > 0,
                    !show.pools.contains(where: { $0.kind == needed })
                {
                    throw entry.error("there is nothing to read; add a \(needed) to pools")
                }
                mix[activity] = habit
            }
            return mix
        }
    }

    private static func habit(
        _ map: inout StrictMap, usual: ShowScenario.Habit?, of show: ShowScenario
    ) throws(StrictYAMLError) -> ShowScenario.Habit {
        var habit = usual ?? ShowScenario.Habit(share: 1, everyNs: secondNs)
        if let value = map.optional("share") { habit.share = try value.ratio() }
        let needsPace = usual == nil && habit.share > 0
        if let value = needsPace ? try map.required("every") : map.optional("every") {
            habit.everyNs = try time(value, (secondNs / 10)...longestNs, "100ms to 6h")
        }
        if let value = map.optional("from") { habit.fromNs = try moment(value, of: show) }
        if let value = map.optional("until") {
            habit.untilNs = try time(
                value, (habit.fromNs + 1)...show.durationNs,
                "later than from, and within the show's duration")
        }
        return habit
    }

    private static func pools(
        _ value: StrictValue, of show: ShowScenario
    ) throws(StrictYAMLError) -> [ShowScenario.Pool] {
        var names: Set<String> = []
        return try value.list { (entry) throws(StrictYAMLError) in
            let pool = try entry.map { (map) throws(StrictYAMLError) in
                try Self.pool(&map, of: show)
            }
            guard names.insert(pool.name).inserted else {
                throw entry.error("another pool is named \(pool.name)")
            }
            guard names.count <= mostPools else {
                throw entry.error("a show has at most \(mostPools) pools")
            }
            return pool
        }
    }

    private static func pool(
        _ map: inout StrictMap, of show: ShowScenario
    ) throws(StrictYAMLError) -> ShowScenario.Pool {
        let kind = try map.required("kind").choice(ShowScenario.Pool.Kind.self)
        let units = try map.required(kind == .rain ? "packets" : "units")
        let money = try map.required(kind == .rain ? "amount" : "price")
        var pool = ShowScenario.Pool(
            name: try map.required("name").word(), kind: kind,
            opensNs: try moment(map.required("opens"), of: show),
            units: Int64(try units.count(in: 1...Int(Limits.unitsPerPool))), fen: try money.fen())
        guard pool.fen >= (kind == .rain ? pool.units : 1) else {
            throw money.unexpected("at least 1 fen for each packet or unit is needed")
        }
        if let value = map.optional("share") { pool.share = try value.ratio() }
        if let value = map.optional("reaction") { pool.reaction = try value.distribution() }
        pool.slices = try map.optional("slices")?.count(in: 1...4_096)
        if let value = map.optional("regions") {
            guard RegionRule.isAll(try value.text()) else { throw value.unexpected("must be all") }
            pool.isRegional = true
        }
        pool.durability =
            try map.optional("durability")?.choice(CapacityFile.DurabilityWord.self).rawValue
        if let value = map.optional("draw") {
            let ns = try value.durationNs()
            guard ns > 0, ns % secondNs == 0, ns < show.durationNs - pool.opensNs else {
                throw value.unexpected("must be whole seconds, and end before the show does")
            }
            pool.drawSeconds = ns / secondNs
        }
        switch kind {
        case .rain:
            if let value = map.optional("funded") { pool.isFunded = try value.bool() }
            if let value = map.optional("limit") { pool.limit = try value.count(in: 1...100) }
            if let value = map.optional("taps") { pool.taps = try value.count(in: 1...100) }
            guard pool.drawSeconds == nil || pool.taps == 1 else {
                throw map.error("a viewer enters a draw once; remove taps")
            }
        case .sale:
            if let value = map.optional("payments") {
                pool.payments = try payments(value, of: show)
            }
        }
        return pool
    }

    private static func payments(
        _ value: StrictValue, of show: ShowScenario
    ) throws(StrictYAMLError) -> ShowScenario.Payments {
        try value.map { (map) throws(StrictYAMLError) in
            var payments = ShowScenario.Payments()
            if let value = map.optional("share") { payments.share = try value.ratio() }
            if let value = map.optional("after") { payments.afterNs = try moment(value, of: show) }
            if let value = map.optional("via") { payments.via = try value.choice() }
            return payments
        }
    }

    private static func readSLO(
        _ map: inout StrictMap, into show: inout ShowScenario
    ) throws(StrictYAMLError) {
        for key in map.keys() {
            let value = try map.required(key)
            if key == "unserved" {
                show.mostUnserved = try value.ratio()
            } else if let percentile = CapacityFile.percentile(named: key) {
                guard !show.pools.isEmpty else {
                    throw value.error("it bounds grabs and reservations, so the show needs pools")
                }
                show.objectives.append(
                    .init(percentile: percentile, atMostNs: try value.durationNs()))
            } else {
                throw value.error(
                    "unknown objective; use a percentile (p50, p99, p99.9 …), max or unserved")
            }
        }
    }

    private static func moment(
        _ value: StrictValue, of show: ShowScenario
    ) throws(StrictYAMLError) -> UInt64 {
        try time(value, 0...(show.durationNs - 1), "less than the show's duration")
    }

    private static func time(
        _ value: StrictValue, _ range: ClosedRange<UInt64>, _ need: String
    ) throws(StrictYAMLError) -> UInt64 {
        let ns = try value.durationNs()
        guard range.contains(ns) else { throw value.unexpected("must be \(need)") }
        return ns
    }
}
