public import CapacitySimulator
import EdgeCluster
import EdgeTypes
import Quantities
import Simulator
public import StrictYAML

/// What a scenario file is for: its `kind`.
public enum ScenarioKind: String, Sendable, CaseIterable {
    case capacity
    case faults
    case regression
    /// The capacity of one large room.
    case room
    /// A live show, which `downpour load` plays, and which a capacity scenario can name.
    case show

    /// - Throws: where there is no kind, or an unknown one.
    public static func of(_ root: StrictValue) throws(StrictYAMLError) -> ScenarioKind {
        guard case .map(let fields) = root.content else {
            throw root.error("a map is needed: lines of key: value")
        }
        guard let kind = fields.first(where: { $0.key == "kind" }) else {
            throw root.error(
                "kind is missing; add kind: capacity, faults, regression, room or show")
        }
        return try root.child(kind).choice()
    }
}

/// A scenario of kind `capacity`, as a file says it.
public struct CapacityFile: Sendable {
    public var scenario: CapacityScenario
    /// The calibration's path, beside the scenario's; nil where the file names none.
    public var calibration: String?

    /// The show that `downpour load` plays for a scenario, under the scenario's SLO; nil without a
    /// `show`. Nothing else of the scenario is read.
    public static func show(
        _ root: StrictValue, load: (String) throws -> String?
    ) throws(StrictYAMLError) -> ShowScenario? {
        guard let value = root.field("show") else { return nil }
        let name = try root.field("name")?.title() ?? "show"
        let simulated = try SimulatedShow(value, name: name, load: load)
        guard simulated.hasPools else {
            throw value.error(
                "`downpour load` plays only a show that has its own pools; move them here")
        }
        var show = simulated.show
        if let slo = root.field("slo") {
            var limits = CapacityScenario(name: name, nodes: 1, shards: 1, pools: [])
            try slo.map(readSLO, into: &limits)
            (show.objectives, show.mostUnserved) = (limits.objectives, limits.mostUnserved)
        }
        return show
    }

    /// - Parameters:
    ///   - viewers: replaces the number of the show's viewers. The pools follow in proportion.
    ///   - load: the text of a file that the scenario names; nil where it cannot be read.
    ///   - loadPools: the pools of the pool file that it names.
    public static func read(
        _ root: StrictValue, viewers: Int? = nil, load: (String) throws -> String?,
        loadPools: (String) throws -> [DeclaredPool] = { _ in [] }
    ) throws(StrictYAMLError) -> CapacityFile {
        try root.map { (map) throws(StrictYAMLError) in
            _ = try map.required("kind").choice(ScenarioKind.self)
            let name = try map.required("name").title()
            let files = try ClusterFiles(&map, load: load, loadPools: loadPools)
            let nodes: Int
            if let topology = files.topology, map.optional("nodes") == nil {
                nodes = topology.nodeCount
            } else {
                nodes = try map.required("nodes").count(in: 1...10_000)
            }
            let shards =
                try map.optional("shards")?.count(in: 1...Limits.shards)
                ?? files.topology?.shards ?? 1_024
            var regions = try map.optional("regions")?.list { (region) throws(StrictYAMLError) in
                try region.map(readRegion)
            }
            if regions == nil, map.optional("zones") == nil { regions = files.regions }
            let regionNames = regions?.map(\.name) ?? []
            var show: SimulatedShow?
            if let value = map.optional("show") {
                show = try SimulatedShow(value, name: name, load: load)
            }
            var scale = 1.0
            if let viewers {
                guard let written = show?.show.viewers else {
                    throw map.error(
                        "--viewers needs a scenario with a show, such as `downpour init` writes")
                }
                scale = Double(viewers) / Double(written)
                show?.scale(toViewers: viewers)
            }
            var scenario = CapacityScenario(name: name, nodes: nodes, shards: shards, pools: [])
            if let show, show.hasPools {
                if let own = map.optional("pools") {
                    throw own.error("the show has the pools; remove them here")
                }
                scenario.pools = show.pools(nodes: nodes, regions: regionNames.count)
                for pool in scenario.pools { try check(pool, in: map) }
            } else {
                scenario.pools = try map.required("pools").list { (pool) throws(StrictYAMLError) in
                    try files.completing(pool).map { (map) throws(StrictYAMLError) in
                        try readPool(
                            &map, regionNames, nodes: nodes, isReal: files.areNamed, scale: scale,
                            load)
                    }
                }
            }
            show?.apply(to: &scenario)
            if let regions, !regions.isEmpty {
                (scenario.regions, scenario.zones) = (regionNames, regions.map(\.zone))
                scenario.entry = .nearest
            }
            files.apply(to: &scenario)
            try readCluster(&map, &scenario)
            if let entrance = map.optional("entrance") {
                scenario.entrance = try entrance.map(readEntrance)
            }
            if let rooms = map.optional("rooms") {
                scenario.rooms = try rooms.list { (room) throws(StrictYAMLError) in
                    try room.map(readRoom)
                }
            }
            if let losses = map.optional("losses") {
                scenario.losses = try losses.list { (loss) throws(StrictYAMLError) in
                    try loss.map { (map) throws(StrictYAMLError) in try readLoss(&map, regionNames)
                    }
                }
            }
            if let slo = map.optional("slo") { try slo.map(readSLO, into: &scenario) }
            let calibration = try map.optional("calibration")?.text()
            if let problem = scenario.problem { throw map.error(problem) }
            scenario.differences = files.differences(of: scenario)
            return CapacityFile(scenario: scenario, calibration: calibration)
        }
    }

    private static func readCluster(
        _ map: inout StrictMap, _ scenario: inout CapacityScenario
    ) throws(StrictYAMLError) {
        if let value = map.optional("seed") { scenario.seed = try value.count() }
        if let value = map.optional("replications") {
            scenario.replications = try value.count(in: 1...1_000)
        }
        if let value = map.optional("batch") {
            scenario.batchLimit = try value.count(in: 1...65_536)
        }
        if let value = map.optional("max-wait") { scenario.maxWaitNs = try value.durationNs() }
        scenario.maxConnections = try map.optional("max-connections")?.count(in: 1...100_000_000)
        scenario.bandwidth = try map.optional("bandwidth")?.count(in: 1_000_000...1_000_000_000_000)
        if let value = map.optional("room-viewer-bytes") {
            scenario.viewerBytes =
                try value.text() == "off" ? nil : value.count(in: 512...(1 << 30))
        }
        if let value = map.optional("cores") { scenario.cores = try value.count(in: 1...64) }
        if let value = map.optional("cpus") { scenario.cpus = try value.count(in: 1...65_536) }
        if let value = map.optional("replicas") { scenario.replicas = try value.count(in: 1...3) }
        if let value = map.optional("entry") { scenario.entry = try value.choice() }
        if let zones = map.optional("zones") {
            guard scenario.regions.isEmpty else {
                throw zones.error("give either zones or regions")
            }
            scenario.zones = try zones.list { (zone) throws(StrictYAMLError) in
                try zone.map(readZone)
            }
        }
        if let links = map.optional("links") {
            scenario.links = try links.map { (map) throws(StrictYAMLError) in
                var links = CapacityScenario.Links()
                if let value = map.optional("client") { links.client = try value.distribution() }
                if let value = map.optional("node") { links.node = try value.distribution() }
                if let value = map.optional("far") { links.far = try value.distribution() }
                if let value = map.optional("arbiter") {
                    let delay = try value.distribution()
                    guard delay.quantileNs(0.99) <= 10_000_000_000 else {
                        throw value.error("the arbiter may be at most 10s away")
                    }
                    links.arbiter = delay
                }
                return links
            }
        }
        if let journal = map.optional("journal") {
            scenario.sync = try journal.map { (map) throws(StrictYAMLError) in
                .distributed(try map.required("sync").distribution())
            }
        }
        if let store = map.optional("store") { try store.map(readStore, into: &scenario) }
        if let consumers = map.optional("consumers") {
            try consumers.map(readConsumers, into: &scenario)
        }
    }

    private static func readConsumers(
        _ map: inout StrictMap, _ scenario: inout CapacityScenario
    ) throws(StrictYAMLError) {
        scenario.consumerEvents = try map.required("events").count(in: 1...1_000_000_000)
        scenario.consumersAfter = try map.optional("after")?.choice() ?? .store
    }

    private static func readZone(
        _ map: inout StrictMap
    ) throws(StrictYAMLError) -> CapacityScenario.Zone {
        CapacityScenario.Zone(
            users: try map.required("users").ratio(), nodes: try map.required("nodes").ratio())
    }

    private static func readRegion(
        _ map: inout StrictMap
    ) throws(StrictYAMLError) -> (name: String, zone: CapacityScenario.Zone) {
        (try map.required("name").word(), try readZone(&map))
    }

    private static func readStore(
        _ map: inout StrictMap, _ scenario: inout CapacityScenario
    ) throws(StrictYAMLError) {
        if let value = map.optional("rows") {
            scenario.storeRows = try value.count(in: 1...1_000_000_000)
        }
        if let value = map.optional("writer-rows") {
            scenario.writerRows = try value.count(in: 1...1_000_000_000)
        }
        if let value = map.optional("cpu") {
            let rowNs = try value.durationNs()
            guard rowNs <= 1_000_000_000 else { throw value.unexpected("at most 1s is allowed") }
            scenario.storeRowNs = rowNs
        }
    }

    private static func readEntrance(_ map: inout StrictMap) throws(StrictYAMLError) -> Entrance {
        var entrance = Entrance(via: try map.required("via").choice())
        if entrance.via == .websocket { entrance.connections = .each }
        if let value = map.optional("connections") {
            let isEach = (try? value.text())?.lowercased() == "each"
            entrance.connections = isEach ? .each : .perNode(try value.count(in: 1...10_000))
        }
        entrance.hasTokens = entrance.via == .websocket
        if let value = map.optional("tokens") {
            entrance.hasTokens = try readSwitch(value, orKind: &entrance.token)
        }
        if let value = map.optional("tls") {
            entrance.hasTLS = try readSwitch(value, orKind: &entrance.certificate)
        }
        if let value = map.optional("connected") { entrance.isConnected = try value.bool() }
        if let value = map.optional("routed") { entrance.routedShare = try value.ratio() }
        if let value = map.optional("retries") { entrance.retries = try value.choice() }
        if let value = map.optional("attempts") {
            entrance.attempts = UInt8(try value.count(in: 1...100))
        }
        return entrance
    }

    /// Reads `true`, `false`, or the name of a kind, in any case, which also means true.
    private static func readSwitch<Kind: RawRepresentable<String> & CaseIterable>(
        _ value: StrictValue, orKind kind: inout Kind
    ) throws(StrictYAMLError) -> Bool {
        if let isOn = try? value.bool() { return isOn }
        let name = try value.text().lowercased()
        guard let named = Kind.allCases.first(where: { $0.rawValue.lowercased() == name }) else {
            let names = Kind.allCases.map(\.rawValue).joined(separator: ", ")
            throw value.unexpected("must be true, false or one of \(names)")
        }
        kind = named
        return true
    }

    private static func readRoom(
        _ map: inout StrictMap
    ) throws(StrictYAMLError) -> CapacityScenario.Room {
        CapacityScenario.Room(
            name: try map.required("name").word(),
            viewers: try map.required("viewers").count(in: 1...100_000_000),
            eventsPerSecond: try map.required("events-per-second").count(in: 1...1_000))
    }

    private static func readPayments(
        _ map: inout StrictMap
    ) throws(StrictYAMLError) -> CapacityScenario.Payments {
        var payments = CapacityScenario.Payments()
        if let value = map.optional("share") { payments.share = try value.ratio() }
        if let value = map.optional("after") {
            payments.afterNs = try value.durationNs()
            guard payments.afterNs <= 600_000_000_000 else {
                throw value.unexpected("at most 10m is allowed")
            }
        }
        return payments
    }

    /// - Parameters:
    ///   - isReal: true if the pool has a node's default durability and `REGIONS`.
    ///   - scale: multiplies its users, its units, and a rain's money.
    private static func readPool(
        _ map: inout StrictMap, _ regions: [String], nodes: Int, isReal: Bool, scale: Double,
        _ load: (String) throws -> String?
    ) throws(StrictYAMLError) -> CapacityScenario.Pool {
        let isSale = try map.required("kind").choice(PoolWord.self) == .sale
        let name = try map.required("name").word()
        let arrivals = try map.required("arrivals")
        let times = try arrivals.map { (map) throws(StrictYAMLError) in
            try readArrivals(&map, load)
        }
        let users = try map.optional("users")?.count(in: 1...CapacityScenario.usersLimit)
        let count: UInt64
        if let known = users ?? recordedUsers(times) {
            count = known
        } else {
            count = try map.required("users").count()
        }
        let packets = try map.required(isSale ? "units" : "packets")
        var pool = CapacityScenario.Pool(
            name: name, users: count,
            packets: Int64(try packets.count(in: 1...Int(Limits.unitsPerPool))),
            amountFen: try map.required(isSale ? "price" : "amount").fen(),
            slices: 1, arrivals: times)
        if scale != 1 {
            func scaled(_ value: Int64) -> Int64 {
                max(1, Int64(min(Double(value) * scale, 9e18).rounded()))
            }
            pool.users = UInt64(
                min(scaled(Int64(clamping: count)), Int64(CapacityScenario.usersLimit) + 1))
            pool.packets = scaled(pool.packets)
            if !isSale { pool.amountFen = scaled(pool.amountFen) }
        }
        try readRules(&map, &pool, isSale: isSale)
        if isReal { pool.regionShares = nil }
        if let value = map.optional("regions") { pool.regionShares = try readShares(value) }
        let served = pool.regionShares.map { $0.isEmpty ? regions.count : $0.count }
        try readSlices(&map, &pool, nodes: nodes, regions: served ?? 0)
        if isReal || pool.isFunded || pool.draw != nil { pool.durability = .journal }
        pool.region = try readRegionIndex(&map, regions)
        if let value = map.optional("limit") {
            pool.limit = UInt32(try value.count(in: 1...Int(Limits.packetsPerUser)))
        }
        if isSale {
            (pool.kind, pool.durability) = (.stock, .journal)
            if let value = map.optional("payments") { pool.payments = try value.map(readPayments) }
        } else if let value = map.optional("amounts") {
            pool.kind = try value.choice(AmountsWord.self) == .spread ? .spread : .equal
        }
        if let value = map.optional("durability") {
            pool.durability = try value.choice(DurabilityWord.self).durability
            if isSale, pool.durability == .memory {
                throw value.unexpected("a sale's durability must be journal or replicated")
            }
        }
        if let value = map.optional("closes") {
            let closesNs = try value.durationNs()
            guard closesNs >= 1_000_000 else { throw value.unexpected("at least 1ms is needed") }
            pool.closesAfterNs = closesNs
        }
        try check(pool, in: map)
        return pool
    }

    /// Rejects a pool that no node would create.
    private static func check(_ pool: CapacityScenario.Pool, in map: borrowing StrictMap)
        throws(StrictYAMLError)
    {
        guard !pool.isSale || pool.durability != .memory else {
            throw map.error("the sale \(pool.name) must be journal or replicated")
        }
        guard pool.packets <= Limits.unitsPerPool else {
            throw map.error("\(pool.name) exceeds the limit of \(Limits.unitsPerPool) units")
        }
        guard pool.isSale || pool.amountFen >= pool.packets else {
            throw map.error(
                "amount of \(pool.amountFen) fen is too small for \(pool.packets) packets of at least 1 fen"
            )
        }
        guard !pool.isSale || pool.amountFen <= Limits.amountFen / pool.packets else {
            throw map.error("price × units exceeds the limit of \(Limits.amountFen) fen")
        }
        guard pool.amountFen <= Limits.amountFen else {
            throw map.error("amount exceeds the limit of \(Limits.amountFen) fen")
        }
        if let problem = pool.problem() { throw map.error(problem) }
    }

    private static func readRules(
        _ map: inout StrictMap, _ pool: inout CapacityScenario.Pool, isSale: Bool
    ) throws(StrictYAMLError) {
        if !isSale, let value = map.optional("funded") { pool.isFunded = try value.bool() }
        let rounds = map.optional("rounds")
        guard let value = map.optional("draw") else {
            if let rounds { throw rounds.error("rounds needs draw, the length of a round") }
            return
        }
        let roundNs = try value.durationNs()
        guard roundNs > 0, roundNs % 1_000_000_000 == 0 else {
            throw value.unexpected("whole seconds are needed")
        }
        let count = try rounds?.count(in: 1...Int(DrawRule.mostRounds)) ?? 1
        guard roundNs <= 86_400_000_000_000 / UInt64(count) else {
            throw value.error("all rounds together may last at most a day")
        }
        pool.draw = DrawRule(roundMs: Int64(roundNs / 1_000_000), rounds: Int64(count))
    }

    private static func readSlices(
        _ map: inout StrictMap, _ pool: inout CapacityScenario.Pool, nodes: Int, regions: Int
    ) throws(StrictYAMLError) {
        if let value = map.optional("slices"), try value.text().lowercased() != "auto" {
            pool.slices = UInt32(try value.count(in: 1...Limits.slices))
        } else {
            pool.hasAutomaticSlices = true
            pool.slices = PoolDefinition.automaticSlices(
                units: pool.packets, draw: pool.draw, nodes: nodes,
                regions: map.optional("region") == nil ? regions : 1)
        }
    }

    private static func recordedUsers(_ arrivals: CapacityScenario.Arrivals) -> UInt64? {
        if case .recorded(let histogram) = arrivals { histogram.total } else { nil }
    }

    private static func readArrivals(
        _ map: inout StrictMap, _ load: (String) throws -> String?
    ) throws(StrictYAMLError) -> CapacityScenario.Arrivals {
        if let recorded = map.optional("recorded") {
            let path = try recorded.text()
            let loaded: String?
            do { loaded = try load(path) } catch { throw recorded.error("\(error)") }
            guard let text = loaded else { throw recorded.error("cannot read \(path)") }
            return .recorded(try ArrivalFile.read(text, file: path))
        }
        let notification = try map.optional("notification")?.distribution() ?? .constant(ns: 0)
        let reaction =
            try map.optional("reaction")?.distribution()
            ?? .logNormal(medianNs: 350_000_000, sigma: 0.5)
        let longestNs = Double(notification.quantileNs(1 - 0x1p-30))
        guard longestNs + Double(reaction.quantileNs(1 - 0x1p-30)) <= 86_400e9 else {
            throw map.error(
                "some users would arrive after more than a day; shorten notification or reaction")
        }
        return .notified(notification, reaction: reaction)
    }

    /// Reads `all`, or `east=60,west=40`.
    private static func readShares(_ value: StrictValue) throws(StrictYAMLError) -> [RegionShare] {
        guard !RegionRule.isAll(try value.text()) else { return [] }
        var shares: [RegionShare] = []
        for (name, weight) in try value.quantity({ text throws(QuantityError) in
            try Counts.weights(text)
        }) {
            guard let name = Text64(name.utf8) else { throw value.error("a name is too long") }
            shares.append(RegionShare(name: name, weight: UInt32(weight)))
        }
        return shares
    }

    private static func readRegionIndex(_ map: inout StrictMap, _ regions: [String])
        throws(StrictYAMLError) -> Int?
    {
        guard let value = map.optional("region") else { return nil }
        guard let index = regions.firstIndex(of: try value.word()) else {
            throw value.unexpected("one of the scenario's regions is needed")
        }
        return index
    }

    private static func readLoss(_ map: inout StrictMap, _ regions: [String])
        throws(StrictYAMLError) -> CapacityScenario.Loss
    {
        var loss = CapacityScenario.Loss(nodes: 0, atNs: try map.required("at").durationNs())
        if let zone = map.optional("zone") {
            guard map.optional("nodes") == nil else {
                throw zone.error("give either nodes or zone")
            }
            loss.target = .zone(try zone.text(), region: try readRegionIndex(&map, regions))
        } else if let region = map.optional("region") {
            throw region.error("region needs zone")
        } else {
            loss.nodes = try map.required("nodes").count(in: 1...10_000)
        }
        if let value = map.optional("detected") { loss.detectedAfterNs = try value.durationNs() }
        if let value = map.optional("retry") {
            loss.retryAfterNs = try value.durationNs()
            loss.redialNs = loss.retryAfterNs
        }
        if let value = map.optional("silent") { loss.isSilent = try value.bool() }
        return loss
    }

    private static func readSLO(
        _ map: inout StrictMap, _ scenario: inout CapacityScenario
    ) throws(StrictYAMLError) {
        (scenario.objectives, scenario.mostUnserved) = ([], nil)
        for key in map.keys() {
            let value = try map.required(key)
            if key == "unserved" {
                scenario.mostUnserved = try value.ratio()
                continue
            }
            if let destination = Settlement.Destination(rawValue: key) {
                scenario.mostSettlingNs[destination] = try value.durationNs()
                continue
            }
            if key == "doors" {
                scenario.mostDoorsNs = try value.durationNs()
                continue
            }
            guard let percentile = percentile(named: key) else {
                throw value.error(
                    "unknown objective; use a percentile (p50, p99, p99.9 …), max, unserved, doors, wallets, store or consumers"
                )
            }
            scenario.objectives.append(
                CapacityScenario.Objective(
                    percentile: percentile, atMostNs: try value.durationNs()))
        }
        scenario.objectives.sort { $0.percentile < $1.percentile }
    }

    /// Reads a key such as `p99.9` or `max`.
    static func percentile(named key: String) -> Double? {
        let percentile =
            key == "max" ? 100 : key.first == "p" ? ExactDecimal(key.dropFirst())?.value : nil
        return percentile.flatMap { $0 > 0 && $0 <= 100 ? $0 : nil }
    }

    private enum PoolWord: String, CaseIterable { case rain, sale }
    enum DurabilityWord: String, CaseIterable {
        case memory, journal, replicated

        var durability: Durability {
            switch self {
            case .memory: .memory
            case .journal: .journal
            case .replicated: .replicated
            }
        }
    }
    private enum AmountsWord: String, CaseIterable { case spread, equal }
}

extension StrictValue {
    /// One value of a map, whatever its other keys are.
    public func field(_ key: String) -> StrictValue? {
        guard case .map(let fields) = content else { return nil }
        return fields.first { $0.key == key }.map(child)
    }

    /// As `map`, for what goes into something that is there already.
    fileprivate func map<Target>(
        _ read: (inout StrictMap, inout Target) throws(StrictYAMLError) -> Void,
        into target: inout Target
    ) throws(StrictYAMLError) {
        var copy = target
        try map { (map) throws(StrictYAMLError) in try read(&map, &copy) }
        target = copy
    }
}
