import CapacitySimulator
import EdgeTypes
import Simulator
import StrictYAML

/// The `show` of a capacity scenario: a show's file, or a map of its keys.
struct SimulatedShow {
    private(set) var show: ShowScenario
    /// True if the show brings its own pools.
    let hasPools: Bool

    private static let windowNs: UInt64 = 50_000_000

    init(_ value: StrictValue, name: String, load: (String) throws -> String?)
        throws(StrictYAMLError)
    {
        guard !value.isMap else {
            (show, hasPools) = try value.map { (map) throws(StrictYAMLError) in
                let hasPools = map.optional("pools") != nil
                return (try ShowFile.read(&map, name: name, isComplete: hasPools), hasPools)
            }
            return
        }
        let path = try value.text()
        let text: String?
        do { text = try load(path) } catch { throw value.error("\(error)") }
        guard let text else { throw value.error("cannot read \(path)") }
        let root = try StrictYAML.read(text, file: path)
        guard try ScenarioKind.of(root) == .show else {
            throw value.error("\(path) is not of kind show")
        }
        (show, hasPools) = (try ShowFile.read(root), true)
    }

    mutating func scale(toViewers count: Int) { show = show.scaled(toViewers: count) }

    /// Gives a scenario the viewers, and the show's entrance and SLO as defaults.
    func apply(to scenario: inout CapacityScenario) {
        scenario.audience = Audience(
            viewers: show.viewers, present: show.present, durationNs: show.durationNs,
            joinNs: show.joinNs, followsPage: show.followsPage,
            habits: Audience.Call.allCases.compactMap(habit))
        scenario.entrance = Entrance(via: .websocket, connections: .each, hasTokens: true)
        scenario.entrance.routedShare = 1
        (scenario.objectives, scenario.mostUnserved) = (show.objectives, show.mostUnserved)
    }

    private func habit(_ call: Audience.Call) -> Audience.Habit? {
        guard let habit = ShowScenario.Activity(rawValue: call.rawValue).flatMap({ show.mix[$0] })
        else { return nil }
        var perSecond = 1e9 / Double(habit.everyNs)
        if call == .topFans, show.followsPage {
            // The page reads the top fans only after new gifts.
            let gifts = show.mix[.gift].map { $0.share * 1e9 / Double($0.everyNs) } ?? 0
            perSecond = min(perSecond, gifts * Double(show.viewers))
        }
        return Audience.Habit(
            call, perViewerAndSecond: habit.share * perSecond, timesNs: habit.fromNs..<habit.untilNs
        )
    }

    /// The pools that get a tap. Each tap counts as one user.
    func pools(nodes: Int, regions: Int) -> [CapacityScenario.Pool] {
        show.pools.compactMap { plan in
            guard let taps = taps(on: plan) else { return nil }
            let draw = plan.drawSeconds.map { DrawRule(roundMs: Int64($0) * 1_000, rounds: 1) }
            let automatic = PoolDefinition.automaticSlices(
                units: plan.units, draw: draw, nodes: nodes, regions: plan.isRegional ? regions : 0)
            var pool = CapacityScenario.Pool(
                name: plan.name, users: taps.total, packets: plan.units, amountFen: plan.fen,
                slices: plan.slices.map(UInt32.init) ?? automatic, arrivals: .recorded(taps))
            (pool.opensNs, pool.draw, pool.isFunded) = (plan.opensNs, draw, plan.isFunded)
            pool.hasAutomaticSlices = plan.slices == nil
            pool.regionShares = plan.isRegional ? [] : nil
            pool.tapsPerViewer = min(plan.taps, plan.limit)
            pool.kind = plan.kind == .sale ? .stock : .spread
            pool.durability =
                plan.durability.flatMap(CapacityFile.DurabilityWord.init)?.durability ?? .journal
            pool.payments.share = plan.payments.share
            pool.payments.afterNs = plan.payments.afterNs
            return pool
        }
    }

    /// Draws the times of a pool's taps; nil if none comes before its draw or the show's end.
    private func taps(on pool: ShowScenario.Pool) -> ArrivalHistogram? {
        let random = RandomSource(seed: show.seed)
        let lengthNs = pool.drawSeconds.map { $0 * 1_000_000_000 } ?? show.durationNs - pool.opensNs
        let tappers = UInt64((Double(show.viewers) * pool.share).rounded())
        var counts: [UInt64] = []
        for viewer in 0..<tappers {
            let arrivalNs = show.arrivalNs(place: Double(viewer) / Double(tappers))
            var afterNs = max(pool.opensNs, arrivalNs) - pool.opensNs
            for tap in 0..<UInt64(min(pool.taps, pool.limit)) {
                afterNs += min(
                    lengthNs, pool.reaction.sampleNs(random.word(.reaction, viewer, tap)))
                guard afterNs < lengthNs else { break }
                let window = Int(afterNs / Self.windowNs)
                while counts.count < window + 2 { counts.append(0) }
                counts[window] += 1
            }
        }
        guard !counts.isEmpty else { return nil }
        return ArrivalHistogram(
            counts.enumerated().map {
                .init(fromNs: pool.opensNs + UInt64($0) * Self.windowNs, count: $1)
            })
    }
}
