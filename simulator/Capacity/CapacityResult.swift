import EdgeCore
import EdgeMemory
public import EdgeTypes
public import Histogram
import Simulator

/// What one replication came to.
public struct CapacityResult: Sendable {
    public var seed: UInt64
    /// Of every event in order, every answer and every byte journaled.
    public var digest: UInt64
    public var events: UInt64
    public var pools: [PoolResult]
    public var nodes: [NodeResult]
    /// Answers of all pools.
    public var latencies: Histogram<UInt64>
    public var firstSendNs: UInt64
    public var endNs: UInt64
    public var forwards: UInt64
    public var forwardsBetweenRegions: UInt64
    /// Requests that were not passed on, but refused by the node that they reached.
    public var refusedAtDoor: UInt64
    /// From the last grant until 99 % of the nodes refused so; nil: fewer ever did. A node refuses
    /// nobody before somebody comes.
    public var doorsNs: UInt64?
    /// Frames between pools' homes and slices, but for those of the opening.
    public var frames: UInt64
    public var retries: UInt64
    public var admission: AdmissionCounts
    public var peakInFlight: Int
    public var journalBytes: UInt64
    public var store: StoreResult
    public var settlement: Settlement
    public var cpu: CPU
    public var machines: MachineSizes
    /// Nil without a show.
    public var show: ShowResult?
    /// Shards whose nodes were all lost. With replicas, the run goes on as if one had survived.
    public var shardsWithoutCopy: Int
    /// All nodes' busy part of every tenth of a second, and that of the busiest of them.
    public var load: [(mean: Double, highest: Double)]
    /// Users who sent in each of the same intervals.
    public var arrivals: [UInt64]
    /// What did not add up: an error in the simulator or the core.
    public var contradictions: [String]

    /// The CPU time of all nodes together.
    public struct CPU: Codable, Sendable {
        public var loopsSeconds: Double
        public var storeSeconds: Double
        /// The number of CPUs that idle work keeps busy, in addition.
        public var idleCPUs: Double
        /// The largest part of `loopsSeconds` that one loop has.
        public var busiestLoopSeconds: Double
    }

    public struct PoolResult: Sendable {
        public var name: String
        /// Nil unless the pool has the cluster's layout.
        public var layoutSlices: Int?
        public var users: UInt64
        public var packets: Int64
        /// What the nodes granted.
        public var granted: UInt64
        public var grantedFen: Fen
        /// Answers by outcome.
        public var answers: [(outcome: String, count: UInt64)]
        /// Users who waited at their slice until others gave back what they got, and how long.
        public var waited: UInt64
        public var waitP99Ns: UInt64
        public var waitMostNs: UInt64
        /// Units that stayed on living nodes although users who asked for them went without.
        public var stranded: Int64
        /// Units in the slices of lost nodes.
        public var quarantined: Int64
        /// Users who went without though there were units for them.
        public var unserved: UInt64

        /// As a part of the users that there were units for.
        public var unservedPart: Double {
            let served = Double(min(users, UInt64(max(packets, 0))))
            return served > 0 ? Double(unserved) / served : 0
        }
    }

    public struct NodeResult: Sendable {
        public var served: UInt64
        public var granted: UInt64
        public var steps: UInt64
        public var isLost: Bool
        /// Of the time from 0 to the end.
        public var utilisation: Double
        /// Of the busiest tenth of a second.
        public var peakUtilisation: Double
        public var syncUtilisation: Double
        public var peakWaiting: Int
        public var longestNs: UInt64
        /// On average over the run: how many were here, and how long each was (L and W).
        public var meanPresent: Double
        public var meanSojournNs: Double
    }

    public struct StoreResult: Sendable {
        public var rows: UInt64
        public var drainNs: UInt64
        public var longestLagNs: UInt64
        public var utilisation: Double
    }

    public func percentileNs(_ percentile: Double) -> UInt64 {
        percentile >= 100 ? latencies.maxRecorded : latencies.valueAtPercentile(percentile)
    }

    /// Replies to users from the first request to the last reply. Under overload this is the
    /// cluster's saturation throughput.
    public var repliesPerSecond: Double {
        Double(latencies.totalCount) * 1e9 / Double(max(1, endNs - min(endNs, firstSendNs)))
    }

    public var unserved: UInt64 { pools.reduce(0) { $0 + $1.unserved } }
    public var stranded: Int64 { pools.reduce(0) { $0 + $1.stranded } }
    public var quarantined: Int64 { pools.reduce(0) { $0 + $1.quarantined } }

    /// The worst pool's.
    public var unservedPart: Double { pools.map(\.unservedPart).max() ?? 0 }

    /// The users whose reply was an error, or who gave up.
    var errors: UInt64 {
        pools.flatMap(\.answers).filter { $0.outcome == "error" }.reduce(0) { $0 + $1.count }
    }

    /// Those users as a part of all.
    public var errorPart: Double {
        Double(errors) / Double(max(1, pools.reduce(0) { $0 + $1.users }))
    }
}

/// Which event queue a run uses. The digest is the same.
public enum CapacityQueue: String, Sendable, CaseIterable {
    case ladder
    case heap
}

extension CapacityScenario {
    /// Runs one replication.
    ///
    /// - Parameter advance: is called with each further part of the run. The parts add up to 1.
    /// - Precondition: the scenario and the calibration have no `problem`.
    public func run(
        seed: UInt64, calibration: Calibration, queue: CapacityQueue = .ladder,
        advance: (Double) -> Void = { _ in }
    ) -> CapacityResult {
        var run = CapacityRun(self, calibration, seed: seed, queue: queue)
        run.run(advance)
        return run.result(seed: seed)
    }
}

extension CapacityRun {
    mutating func result(seed: UInt64) -> CapacityResult {
        endNs = max(endNs, scenario.audience?.durationNs ?? 0)
        var busiestNs: UInt64 = 0
        for loop in 0..<scenario.loops { busiestNs = max(busiestNs, servers[loop].busyNs) }
        var contradictions: [String] = []
        var all = PoolProgress.histogram()
        var poolResults: [CapacityResult.PoolResult] = []
        for index in 0..<pools.count {
            poolResults.append(poolResult(index, &contradictions))
            all.add(pools[index].latencies)
        }
        let nodeResults = (0..<scenario.nodes).map { nodeResult($0, &contradictions) }
        if payouts.pending != 0, scenario.replicas > 1 || losses.isEmpty {
            contradictions.append("\(payouts.pending) wins reached no wallet")
        }
        return CapacityResult(
            seed: seed, digest: Hash64.mix(digest, UInt64(journalChecksum)), events: events,
            pools: poolResults, nodes: nodeResults, latencies: all, firstSendNs: firstSendNs,
            endNs: endNs,
            forwards: forwards, forwardsBetweenRegions: forwardsBetweenRegions,
            refusedAtDoor: (0..<scenario.loops).reduce(UInt64(0)) {
                $0 + nodes[$1].counters.doorRefusals
            },
            doorsNs: doorsNs, frames: framesSent, retries: retries, admission: admissionCounts,
            peakInFlight: peakInFlight,
            journalBytes: journalBytes,
            store: CapacityResult.StoreResult(
                rows: store.rows,
                drainNs: writersFreeNs.reduce(store.freeNs, max) - store.lastNs,
                longestLagNs: max(store.longestLagNs, longestWriterLagNs),
                utilisation: store.utilisation),
            settlement: settlement,
            cpu: CapacityResult.CPU(
                loopsSeconds: admissionCounts.cpuSeconds, storeSeconds: Double(storeCPUNs) / 1e9,
                idleCPUs: load.idleShares.reduce(0, +), busiestLoopSeconds: Double(busiestNs) / 1e9),
            machines: machineSizes, show: showResult,
            shardsWithoutCopy: cluster.members.count {
                $0.allSatisfy { nodeResults[Int($0)].isLost }
            },
            load: loadOverTime(), arrivals: arrivalsOverTime(), contradictions: contradictions)
    }

    private var admissionCounts: AdmissionCounts {
        var counts = admission
        for loop in 0..<scenario.loops { counts.cpuSeconds += Double(servers[loop].busyNs) / 1e9 }
        counts.joins = joinTimes.totalCount
        guard counts.joins > 0 else { return counts }
        counts.joinP50Ms = CapacityReport.ms(joinTimes.valueAtPercentile(50))
        counts.joinP99Ms = CapacityReport.ms(joinTimes.valueAtPercentile(99))
        counts.joinMaxMs = CapacityReport.ms(joinTimes.maxRecorded)
        return counts
    }

    private var doorsNs: UInt64? {
        var firstNs: [UInt64] = []
        for node in 0..<scenario.loops where servers[node].firstRefusalNs > 0 {
            firstNs.append(servers[node].firstRefusalNs)
        }
        let wanted = (scenario.loops * 99 + 99) / 100
        guard firstNs.count >= wanted else { return nil }
        firstNs.sort()
        let lastNs = firstNs[wanted - 1]
        return lastNs > lastGrantNs ? lastNs - lastGrantNs : 0
    }

    private mutating func poolResult(
        _ index: Int, _ contradictions: inout [String]
    ) -> CapacityResult.PoolResult {
        let books = self.books(index)
        let pool = scenario.pools[index]
        // A draw's winners get no reply that says so.
        let drawn =
            pool.draw == nil ? 0 : UInt64(clamping: books.granted - Int64(pools[index].granted))
        let granted = pools[index].granted + drawn
        let grantedFen = drawn > 0 ? books.grantedFen : pools[index].grantedFen
        if books.granted != Int64(granted) || books.grantedFen != grantedFen {
            contradictions.append(
                "\(pool.name): nodes granted \(books.granted), \(books.grantedFen) fen; "
                    + "they told \(granted), \(grantedFen) fen")
        }
        let left = pool.packets - books.granted
        if left != books.held + books.returned {
            contradictions.append(
                "\(pool.name): of \(pool.packets) packets \(books.granted) are granted, "
                    + "\(books.held) held and \(books.returned) returned")
        }
        var answers: [(outcome: String, count: UInt64)] = []
        var told: UInt64 = 0
        for outcome in pools[index].outcomes.indices where pools[index].outcomes[outcome] > 0 {
            let name = Outcome(rawValue: UInt8(outcome)).map { "\($0)" } ?? "error"
            answers.append((name, pools[index].outcomes[outcome]))
            told += pools[index].outcomes[outcome]
        }
        if told != pool.users {
            contradictions.append("\(pool.name): \(pool.users) users, \(told) answers")
        }
        let happy =
            pools[index].outcomes[Int(Outcome.granted.rawValue)]
            + pools[index].outcomes[Int(Outcome.reserved.rawValue)]
            + pools[index].outcomes[Int(Outcome.repeat.rawValue)] + drawn
        let possible = min(pool.users, UInt64(pool.packets))
        let unserved = possible > happy ? possible - happy : 0
        return CapacityResult.PoolResult(
            name: pool.name, layoutSlices: cluster.layout(of: pool)?.slices.shards.count,
            users: pool.users, packets: pool.packets, granted: granted,
            grantedFen: grantedFen, answers: answers,
            waited: pools[index].waits.totalCount,
            waitP99Ns: pools[index].waits.totalCount > 0
                ? pools[index].waits.valueAtPercentile(99) : 0,
            waitMostNs: pools[index].waits.totalCount > 0 ? pools[index].waits.maxRecorded : 0,
            stranded: min(left - books.lost, Int64(unserved)), quarantined: books.lost,
            unserved: unserved)
    }

    /// Sums up the event loops of a node. Peaks are those of its busiest loop.
    private mutating func nodeResult(
        _ node: Int, _ contradictions: inout [String]
    ) -> CapacityResult.NodeResult {
        var loops: [NodeServer] = []
        var peak = 0.0
        for loop in node * scenario.cores..<(node + 1) * scenario.cores {
            servers[loop].touch(max(endNs, nowNs, servers[loop].busyUntilNs))
            let server = servers[loop]
            if server.presentNs != server.sojournNs {
                contradictions.append(
                    "node \(node): Little's law: \(server.presentNs) ns present, "
                        + "\(server.sojournNs) ns of sojourns")
            }
            for interval in 0..<load.intervals { peak = max(peak, load.share(interval, loop)) }
            loops.append(server)
        }
        func sum(_ value: (NodeServer) -> UInt64) -> UInt64 { loops.reduce(0) { $0 + value($1) } }
        let spanNs = Double(max(endNs, 1))
        let allSpansNs = spanNs * Double(scenario.cores)
        let served = sum(\.served)
        return CapacityResult.NodeResult(
            served: served, granted: sum(\.granted), steps: sum(\.steps), isLost: loops[0].isLost,
            utilisation: min(1, Double(sum(\.busyNs)) / allSpansNs), peakUtilisation: peak,
            syncUtilisation: min(1, Double(sum(\.syncBusyNs)) / allSpansNs),
            peakWaiting: Int(loops.map(\.peakWaiting).max() ?? 0),
            longestNs: loops.map(\.longestNs).max() ?? 0,
            meanPresent: Double(sum(\.presentNs)) / spanNs,
            meanSojournNs: served > 0 ? Double(sum(\.sojournNs)) / Double(served) : 0)
    }

    private func loadOverTime() -> [(mean: Double, highest: Double)] {
        (0..<load.intervals).map { interval in
            var sum = 0.0
            var highest = 0.0
            for node in 0..<load.nodes {
                let share = load.share(interval, node)
                sum += share
                highest = max(highest, share)
            }
            return (sum / Double(load.nodes), highest)
        }
    }

    private func arrivalsOverTime() -> [UInt64] {
        var counts: [UInt64] = []
        for index in 0..<pools.count {
            for window in 0..<pools[index].plan.counts.count {
                let count = UInt64(pools[index].plan.counts[window])
                if count == 0 { continue }
                let interval = Int(pools[index].plan.edgesNs[window] / LoadMap.intervalNs)
                while counts.count <= interval { counts.append(0) }
                counts[interval] += count
            }
        }
        return counts
    }
}
