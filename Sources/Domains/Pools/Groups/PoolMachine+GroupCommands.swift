import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Quantities

/// The commands that run on a group's home shard, which is the shard of its first slice.
extension PoolMachine {
    private struct GroupError: Error {
        var code = ErrorCode.badArgument
        let text: String
    }

    /// - Returns: the record to commit, after which the command gets `OK`; nil if it has its reply.
    mutating func execute(
        _ call: PoolRelay.Call, _ local: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> PoolRecord? {
        let (ticket, given) = (call.command.ticket, call.command.arguments)
        let known = groups[local].definition(GroupLink.key(of: given.name("name")))
        let stream = log.shards[local].stream | CommitStream.andDisk
        do throws(GroupError) {
            let verb = GroupCommand(rawValue: call.command.verb)
            guard verb == .info || (call.maySend && !log.isDiskFull) else {
                throw GroupError(code: .tryAgain, text: "the disk or the shard's outbox is full")
            }
            switch verb {
            case .set: return .groupSet(try decideSet(given, known, local, &log))
            case .drop:
                if let known { return .groupDropped(try decideDrop(known, log)) }
                effects.replies.append(Reply(ticket: ticket, shape: .ok, stream: stream))
            case .info: effects.answer(ticket, known.map(Self.info) ?? .null, stream: stream)
            case nil: throw GroupError(text: "only a listener runs this command")
            }
        } catch {
            log.counters.errors &+= 1
            effects.fail(ticket, error.code, error.text, waits: false)
        }
        return nil
    }

    private static func info(_ group: GroupDefinition) -> Value {
        let fields: [Value.Field] = [
            .init("name", .text(group.name.description)),
            .init("wins", group.wins.map(Value.integer) ?? .null),
            .init("fen", group.fen.map(Value.integer) ?? .null),
            .init("unpaid", group.unpaid.map(Value.integer) ?? .null),
            .init("per", group.zone == nil ? .null : .text("day")),
            .init("zone", group.zone.map(Value.text) ?? .null),
            .init("slices", .integer(Int64(group.slices))),
            .init("regions", group.spelledRegions.map(Value.text) ?? .null),
        ]
        return .map(fields + (group.layout.map { [.init("layout", .text($0.name))] } ?? []))
    }

    private func decideSet(
        _ given: CommandArguments, _ known: GroupDefinition?, _ local: Int, _ log: inout ShardLog
    ) throws(GroupError) -> GroupDefinition {
        // A pool's rules for slices and regions apply.
        var draft = PoolDraft(stock: given.name("name"), units: Limits.unitsPerPool)
        draft.slices = UInt32(given.number("slices") ?? 0)
        if let text = given.text("regions") {
            draft.hasAllRegions = RegionRule.isAll(text)
            if !draft.hasAllRegions { draft.regions = try Self.regions(text) }
        }
        if let text = draft.refusal { throw GroupError(text: text) }
        let wantsLayout = given["layout"] != nil
        guard !wantsLayout || draft.slices == 0 else {
            throw GroupError(text: "give LAYOUT or SLICES, not both")
        }
        var group: GroupDefinition
        if let known {
            guard !wantsLayout || known.layout != nil else {
                throw GroupError(
                    text:
                        "group '\(known.name)' was made without LAYOUT; leave it out, or use a new group"
                )
            }
            guard
                known.agrees(
                    slices: draft.slices, regions: draft.regions, all: draft.hasAllRegions,
                    shards: placement.shards)
            else { throw GroupError(text: known.slicesError) }
            if wantsLayout, let layout = known.layout, log.layout?.supersedes(layout) == true {
                configuration.warn(OutdatedLayouts.warning(group: "\(known.name)"))
            }
            group = known
        } else {
            group = try newGroup(draft, wantsLayout: wantsLayout, local, &log)
        }
        try Self.checkLimits(given, of: group)
        group.wins = try Self.limit("wins", given, atMost: Limits.unitsPerPool)
        group.fen = try Self.limit("fen", given, atMost: Limits.amountFen)
        group.unpaid = try Self.limit("unpaid", given, atMost: Limits.unitsPerPool)
        group.zone = given.text("zone")
        guard (given.text("per") == "day") == (group.zone != nil) else {
            throw GroupError(
                text: group.zone == nil
                    ? "PER day needs the zone whose midnight ends the day, such as ZONE Asia/Shanghai"
                    : "ZONE needs PER day")
        }
        if let zone = group.zone, configuration.zoneOffsetSeconds(zone, log.now.wallMs) == nil {
            throw GroupError(
                text: "time zone \(QuantityError.quoted(zone)) is unknown; "
                    + "use a name such as Asia/Shanghai")
        }
        return group
    }

    /// Nil if the limit is left out, or is `off`.
    private static func limit(_ name: String, _ given: CommandArguments, atMost most: Int64)
        throws(GroupError) -> Int64?
    {
        guard let text = given.text(name), text.lowercased() != "off" else { return nil }
        guard let value = Int64(text), (1...most).contains(value) else {
            throw GroupError(text: "\(name) must be a whole number from 1 to \(most), or off")
        }
        return value
    }

    /// Rejects a call that would remove one of the group's limits without saying so.
    private static func checkLimits(_ given: CommandArguments, of group: GroupDefinition)
        throws(GroupError)
    {
        let limits: [(name: String, value: String?)] = [
            ("wins", group.wins?.description), ("fen", group.fen?.description),
            ("unpaid", group.unpaid?.description), ("per", group.zone.map { "day ZONE \($0)" }),
        ]
        for (name, value) in limits where given[name] == nil {
            guard let value else { continue }
            throw GroupError(
                text: "group '\(group.name)' has \(name.uppercased()) \(value); "
                    + "give that limit again, or remove it with \(name.uppercased()) off")
        }
    }

    /// The group's home has the first slice of each of its pools. O(pools of the core).
    private func decideDrop(_ group: GroupDefinition, _ log: borrowing ShardLog) throws(GroupError)
        -> GroupDefinition
    {
        let key = group.key
        for pool in 0..<pools.places
        where pools[pool].groupGeneration == group.generation && pools[pool].placementKey == key {
            guard let place = place(pools[pool].key, 0, log), place.pool == pool,
                !place.control(slices, books).closing
            else { continue }
            throw GroupError(
                text: "\(place.isStock ? "SKU" : "rain") '\(pools[pool].definition.name)' of group "
                    + "'\(group.name)' is not closed; close it, or lift the limits with GROUP.SET"
            )
        }
        return group
    }

    private static func regions(_ text: String) throws(GroupError) -> [RegionShare] {
        let weights: [(name: String, weight: Int64)]
        do { weights = try Counts.weights(text) } catch {
            throw GroupError(text: "REGIONS: \(error)")
        }
        var shares: [RegionShare] = []
        for (text, weight) in weights {
            guard let name = Text64(text.utf8) else {
                throw GroupError(text: PoolDraft.badRegion(text))
            }
            shares.append(RegionShare(name: name, weight: UInt32(clamping: weight)))
        }
        return shares
    }

    private func newGroup(
        _ draft: PoolDraft, wantsLayout: Bool, _ local: Int, _ log: inout ShardLog
    )
        throws(GroupError) -> GroupDefinition
    {
        guard groups[local].count < Limits.groupsPerShard, !log.isStorageFull else {
            throw GroupError(
                code: .full,
                text: "memory is full, or the shard has \(Limits.groupsPerShard) groups; drop some")
        }
        var group = GroupDefinition(name: draft.name)
        (group.slices, group.regions) = (draft.slices, draft.regions)
        if draft.hasAllRegions { group.regionRule = .required }
        let placed = try placeSlices(of: group.template, wantsLayout: wantsLayout, &log)
        group.regionRule = planner.regionRule(of: placed)
        (group.slices, group.sliceRegions, group.layout) = (
            placed.slices, placed.sliceRegions, placed.layout
        )
        (group.regions, group.hasDefaultRegions) = (placed.regions, placed.hasDefaultRegions)
        // Generations follow the time, so that they also grow after the log has lost its end.
        let latest = groups[local].latestGeneration(of: log.shards[local].id)
        group.generation = max(latest + 1, log.now.wallMs)
        let random = configuration.groupSecret.key(group.key.rawValue ^ UInt64(group.generation))
        group.userSecret = Bits256(random(0), random(1), random(2), random(3))
        return group
    }

    /// - Parameter asked: the group's template, with 0 slices if the command gave none.
    private func placeSlices(of asked: PoolDefinition, wantsLayout: Bool, _ log: inout ShardLog)
        throws(GroupError) -> PoolDefinition
    {
        if let text = planner.unknownRegion(asked, log) { throw GroupError(text: text) }
        if asked.slices == 0 {
            guard log.layout != nil else {
                throw GroupError(code: .tryAgain, text: SlicePlanner.startingText)
            }
            if let placed = planner.withPeakLayout(asked, log) { return placed }
            if let placed = planner.withLayout(asked, log),
                wantsLayout || placed.servingSlices.count > 1
            {
                return placed
            }
        }
        guard !wantsLayout else {
            throw GroupError(
                text:
                    "LAYOUT needs a name without @, and only REGIONS that have shards in the topology"
            )
        }
        var placed: PoolDefinition
        do {
            placed = try planner.withAllRegions(asked, &log)
            placed.slices = max(1, placed.slices, UInt32(placed.regions.count))
            if placed.regions.count <= Limits.regions {
                return try planner.shareAmongRegions(placed, GroupLink.key(of: asked.name), &log)
            }
        } catch { throw GroupError(code: .tryAgain, text: error.text) }
        throw GroupError(text: "a group has at most \(Limits.regions) regions; name them")
    }

    /// Gives a new pool the slices of its group, and has the listener send the creation again.
    mutating func joinGroup(
        _ request: Request, _ wanted: PoolDefinition, _ actor: Text64, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let (name, home) = (wanted.group?.name ?? "", placement.home(of: wanted.placementKey))
        guard log.isLocal(home) else {
            return log.forward(request, .definition(wanted, actor: actor), to: home, into: &effects)
        }
        guard log.isLeased(home) else { return log.refuseUnleased(request.ticket, into: &effects) }
        guard let group = groups[placement.localIndex(of: home)].definition(wanted.placementKey)
        else {
            let text = PoolProblem.missing(group: name).text
            return effects.fail(request.ticket, .badArgument, text, waits: false)
        }
        guard
            group.agrees(
                slices: wanted.slices, regions: wanted.regions, all: wanted.hasAllRegions,
                shards: placement.shards)
        else { return effects.fail(request.ticket, .badArgument, group.slicesError, waits: false) }
        var definition = wanted
        (definition.slices, definition.sliceRegions) = (group.slices, group.sliceRegions)
        (definition.regions, definition.hasDefaultRegions) = (
            group.regions, group.hasDefaultRegions
        )
        (definition.userSecret, definition.layout) = (group.userSecret, group.layout)
        definition.regionRule = group.regionRule
        definition.group?.generation = group.generation
        if let text = books[placement.localIndex(of: home)].problem(joining: definition) {
            return effects.fail(request.ticket, .badArgument, text, waits: false)
        }
        effects.passToShell(
            request.ticket,
            GroupedCreation.value(definition, actor: actor, requestHash: request.requestHash))
    }
}
