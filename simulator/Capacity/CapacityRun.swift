import Admission
import EdgeCore
import EdgeMemory
import EdgeTypes
import Histogram
import Simulator

/// One replication: every user of a scenario against its nodes, in one thread and one queue.
///
/// Each event loop has a real `EdgeNode`; what is around them is counted in time and not in bytes. Events
/// come in order of (time, sequence), every draw is a function of the seed and of whom it is for,
/// so a seed gives one digest, whatever queue and machine.
///
/// Users are made window by window as they send, and forgotten when they are answered.
struct CapacityRun: ~Copyable {
    let scenario: CapacityScenario
    let random: RandomSource
    var queue: CapacityEvents
    var nodes: SlotArray<EdgeNode>
    var servers: PlainList<NodeServer>
    var processors: PlainList<Processor>
    var admissions: [AdmissionQueue]
    var admission = AdmissionCounts()
    /// From a phone's first dial, or from its node's death, until its WebSocket has joined.
    var joinTimes = PoolProgress.histogram()
    /// The users' phones whose first node has died, by entity. It is never iterated.
    var displaced: [UInt64: DisplacedPhone] = [:]
    /// Nil without losses.
    let spares: SparePlan?
    var livingLoops: Int
    var flights = PlainList<InFlight>(capacity: 65_536)
    var freeFlights = PlainList<UInt32>(capacity: 65_536)
    var inFlight = 0
    var peakInFlight = 0
    var pools = SlotArray<PoolProgress>(capacity: 8)

    // What one step is given and leaves.
    var batch = RequestBatch()
    var effects = EffectBuffer()
    /// What the current turn writes to clients and to other loops.
    var outgoing = PlainList<UInt32>(capacity: 1_024)
    var sockets: SocketTally
    /// For each loop, when the current turn's write to it arrives.
    var linkArrivalsNs: PlainList<UInt64>
    var linkWrites: UInt64 = 0
    /// The shared connections of one loop; 0 if each user has a connection.
    let connections: Int
    /// Most messages of one turn. Without a scenario's own limit, a room's messages do not count,
    /// because a node reads every link in each poll.
    let turnLimit: Int
    /// Most writes to viewers that a loop has before it merges further events into them.
    let viewerWritesLimit: Int

    let service: ServiceTimes
    let sizes: ByteSizes
    var usage: ByteUsage
    let links: LinkTimes
    let zones: ZonePlan
    let cluster: ClusterPlan
    /// By node: the users whom its slices serve.
    var usersOfNode: [Double]
    /// By pool: the loops of its slices.
    var sliceLoops: [[Int]] = []
    /// By zone: what its users name as their region. Empty without regions.
    let regionKeys: [UInt32]

    var frames = FrameTable()
    let hasDraws: Bool
    /// The step's entries to draws so far. Up to 128 share a row of the store.
    var stepEntries = 0
    /// When the last pool closes or is drawn; 0 if none is.
    var lastClosingNs: UInt64 = 0
    /// Pools whose users have not all sent yet.
    var arrivingPools = 0
    /// Per node: the deadline that an event is queued for.
    var deadlinesMs: PlainList<UnixMs>
    var losses: [LossProgress] = []

    var store: StoreDrain
    var consumers: StoreDrain?
    /// By node: when its writer has stored all rows so far.
    var writersFreeNs: [UInt64]
    var longestWriterLagNs: UInt64 = 0
    var storeCPUNs: UInt64 = 0
    /// When the last grant, entry or payment was decided.
    var lastChangeNs: UInt64 = 0
    var payouts: PayoutProgress
    var show = ShowProgress()
    var load: LoadMap
    var journalBytes: UInt64 = 0
    var journalChecksum: UInt32 = 0
    var digest: UInt64
    var events: UInt64 = 0
    var unanswered: UInt64 = 0
    var retries: UInt64 = 0
    var forwards: UInt64 = 0
    var forwardsBetweenRegions: UInt64 = 0
    /// When the last grant left its node.
    var lastGrantNs: UInt64 = 0
    /// Between pools' homes and slices.
    var framesSent: UInt64 = 0
    var nowNs: UInt64 = 0
    var firstSendNs = UInt64.max
    /// When the last answer reaches its client.
    var endNs: UInt64 = 0

    /// Wall time of virtual time 0, at which pools open.
    static var epochMs: UnixMs { 1_800_000_000_000 }

    init(
        _ scenario: CapacityScenario, _ calibration: Calibration, seed: UInt64, queue: CapacityQueue
    ) {
        precondition(scenario.problem == nil)
        precondition(calibration.problem == nil)
        self.queue = CapacityEvents(queue)
        self.scenario = scenario
        random = RandomSource(seed: seed)
        nodes = SlotArray(capacity: scenario.loops)
        servers = PlainList(capacity: scenario.loops)
        admissions = Array(
            repeating: AdmissionQueue(maxWaitNs: scenario.maxWaitNs), count: scenario.loops)
        livingLoops = scenario.loops
        spares = scenario.losses.isEmpty ? nil : SparePlan(scenario)
        deadlinesMs = PlainList(capacity: scenario.loops)
        linkArrivalsNs = PlainList(capacity: scenario.loops)
        let cpus = scenario.cpus ?? scenario.loops
        for index in 0..<scenario.loops {
            let configuration = NodeConfiguration(
                shards: scenario.shards, cores: scenario.loops, core: index)
            nodes.append(EdgeNode(configuration))
            nodes[index].setBans()
            servers.append(NodeServer(cpu: index % cpus))
            deadlinesMs.append(.max)
            linkArrivalsNs.append(0)
        }
        let service = ServiceTimes(calibration, scenario)
        processors = PlainList(capacity: cpus)
        for index in 0..<cpus { processors.append(Processor(index: index, service, random)) }
        let cluster = ClusterPlan(scenario)
        var idleShares: [Double] = []
        for loop in 0..<scenario.loops {
            idleShares.append(
                service.idleShare(
                    isFirstLoop: loop % scenario.cores == 0,
                    partners: cluster.partners[loop / scenario.cores], nodes: scenario.nodes))
            processors[loop % cpus].idleShare += idleShares[loop]
        }
        self.cluster = cluster
        usersOfNode = Array(repeating: 0, count: scenario.nodes)
        sizes = ByteSizes(service.costs, scenario.entrance)
        usage = ByteUsage(scenario)
        self.service = service
        // A local, because an autoclosure that reads `self` here makes Swift 6.3 free fields that
        // are not initialised yet.
        let connections = scenario.connectionsPerNode.map { max(1, $0 / scenario.cores) } ?? 0
        self.connections = connections
        sockets = SocketTally(sockets: scenario.loops + Entrance.backEndConnections + connections)
        turnLimit = scenario.batchLimit ?? max(4_096, connections * Entrance.requestsPerTurn)
        viewerWritesLimit = scenario.rooms.reduce(0) { $0 + 2 * ($1.viewers / scenario.loops + 1) }
        links = LinkTimes(scenario.links)
        zones = ZonePlan(scenario.zones, nodes: scenario.nodes, fewest: scenario.fewestInZone)
        regionKeys = scenario.regions.map { RegionKey.of(Text64($0)) }
        hasDraws = scenario.pools.contains { $0.draw != nil }
        store = StoreDrain(rowsPerSecond: scenario.storeRows)
        consumers = scenario.consumerEvents.map { StoreDrain(rowsPerSecond: $0) }
        writersFreeNs = Array(repeating: 0, count: scenario.nodes)
        payouts = PayoutProgress(scenario)
        load = LoadMap(idleShares: idleShares)
        digest = random.word(.plan, 0)
        losses = scenario.losses.map { LossProgress($0, failoverNs: scenario.failoverNs($0)) }
        for (index, pool) in scenario.pools.enumerated() {
            pools.append(PoolProgress(pool, index: index, random: random))
            lastClosingNs = max(lastClosingNs, pool.closesAfterNs ?? pool.lastDrawNs)
        }
    }

    /// Runs to the end: until every user is answered and nothing is queued.
    mutating func run(_ advance: (Double) -> Void) {
        openPools()
        openShow()
        arrivingPools = pools.count
        for index in 0..<pools.count { scheduleWindow(index) }
        for index in scenario.rooms.indices {
            queue.push(timeNs: 0, payload: Happening.rare(Happening.roomEvent, index))
        }
        for index in losses.indices {
            queue.push(timeNs: losses[index].atNs, payload: Happening.loss(index))
            queue.push(timeNs: losses[index].detectedNs, payload: Happening.detection(index))
        }
        var reported = 0.0
        while true {
            let isNewRun = queue.ahead(0) == nil
            guard let event = queue.pop() else { break }
            lookAhead(isNewRun: isNewRun)
            nowNs = event.timeNs
            events &+= 1
            if events & 0x3_ffff == 0 {
                advance(partDone - reported)
                reported = partDone
            }
            digest = Hash64.mix(digest ^ event.timeNs, UInt64(event.payload))
            let number = Int(event.payload & Happening.mask)
            switch event.payload >> Happening.shift {
            case Happening.arrives: arrive(UInt32(truncatingIfNeeded: number))
            case Happening.wakes: wake(number)
            case Happening.sends: makeWindow(number)
            default: other(number)
            }
        }
        precondition(inFlight == 0, "a request was forgotten")
        advance(1 - reported)
    }

    /// By the show's time, or else by the users who have their replies.
    private var partDone: Double {
        if let audience = scenario.audience {
            return min(1, Double(nowNs) / Double(audience.durationNs))
        }
        var replies: UInt64 = 0
        for index in 0..<pools.count { replies += pools[index].latencies.totalCount }
        return Double(replies) / Double(max(1, scenario.users))
    }

    /// What is rare.
    private mutating func other(_ number: Int) {
        let index = number & Int(Happening.rareMask)
        switch UInt32(number) >> Happening.rareShift {
        case Happening.deadline: passTime(index)
        case Happening.lossBegins: lose(index)
        case Happening.roomEvent: publish(index)
        case Happening.showTick: tickShow()
        default: detect(index)
        }
    }

    // MARK: Users

    private mutating func scheduleWindow(_ index: Int) {
        while pools[index].window < pools[index].plan.counts.count {
            let window = pools[index].window
            if pools[index].plan.counts[window] > 0 {
                queue.push(
                    timeNs: pools[index].plan.edgesNs[window],
                    payload: (Happening.sends << Happening.shift) | UInt32(index))
                return
            }
            pools[index].window += 1
        }
        arrivingPools -= 1
    }

    /// Makes the users of a pool's next window: each sends at its time, to a node of its choice.
    private mutating func makeWindow(_ index: Int) {
        let window = pools[index].window
        for _ in 0..<pools[index].plan.counts[window] {
            let user = pools[index].nextUser
            pools[index].nextUser &+= 1
            let sendNs = pools[index].plan.sendNs(
                of: CapacityScenario.entity(index, user), in: window, random)
            firstSendNs = min(firstSendNs, sendNs)
            let flight = InFlight(
                sendNs: sendNs, user: user, pool: UInt16(truncatingIfNeeded: index))
            enter(takeFlight(flight), atNs: sendNs, attempt: 0)
        }
        pools[index].window += 1
        scheduleWindow(index)
    }

    @inline(__always)
    mutating func takeFlight(_ flight: InFlight) -> UInt32 {
        inFlight += 1
        peakInFlight = max(peakInFlight, inFlight)
        if let slot = freeFlights.popLast() {
            if freeFlights.count > 8 { flights.prefetch(Int(freeFlights[freeFlights.count - 8])) }
            flights[Int(slot)] = flight
            return slot
        }
        precondition(flights.count < Int(Happening.mask), "too many requests in flight")
        flights.append(flight)
        return UInt32(truncatingIfNeeded: flights.count - 1)
    }

    @inline(__always)
    mutating func giveBack(_ slot: UInt32) {
        freeFlights.append(slot)
        inFlight &-= 1
    }

    /// Gives every loop the writes of a room's event, and schedules the room's next event.
    private mutating func publish(_ index: Int) {
        let room = scenario.rooms[index]
        let limit = viewerWritesLimit * scenario.loops / livingLoops
        var rank = 0
        for loop in 0..<scenario.loops where !servers[loop].isLost {
            rank += 1
            let viewers = (room.viewers + livingLoops - rank) / livingLoops
            servers[loop].viewerWrites = min(servers[loop].viewerWrites + viewers, limit)
            if viewers > 0 { scheduleWake(loop) }
        }
        guard arrivingPools > 0 else { return }
        queue.push(
            timeNs: nowNs + 1_000_000_000 / UInt64(room.eventsPerSecond),
            payload: Happening.rare(Happening.roomEvent, index))
    }
}

/// What an event's payload says: two bits of kind, and a number.
enum Happening {
    static let shift: UInt32 = 30
    static let mask: UInt32 = (1 << shift) - 1
    /// A request comes to a node.
    static let arrives: UInt32 = 0
    /// A node ends its batch while others wait.
    static let wakes: UInt32 = 1
    /// A window of users sends.
    static let sends: UInt32 = 2
    static let rare: UInt32 = 3

    static let rareShift: UInt32 = 27
    static let rareMask: UInt32 = (1 << rareShift) - 1
    static let deadline: UInt32 = 1
    static let lossBegins: UInt32 = 2
    static let lossIsKnown: UInt32 = 3
    static let roomEvent: UInt32 = 4
    static let showTick: UInt32 = 5

    static func rare(_ kind: UInt32, _ index: Int) -> UInt32 {
        precondition(index <= Int(rareMask))
        return (rare << shift) | (kind << rareShift) | UInt32(index)
    }

    static func loss(_ index: Int) -> UInt32 { rare(lossBegins, index) }
    static func detection(_ index: Int) -> UInt32 { rare(lossIsKnown, index) }
}
