import EdgeCluster
import EdgeMemory
import EdgeReplica
import EdgeTypes
import EdgeWire

/// Runs one process's `Membership` on the simulated network, as `GossipSocket` does on a real one.
final class SimulatedGossip {
    /// The share of datagrams that are lost even without a fault.
    private static let loss = 0.02

    private unowned let owner: SimulatedNode
    private(set) var membership: Membership
    private var effects = MembershipEffects()
    private var updates = PlainList<MembershipUpdate>(capacity: 16)
    private var records: [MemberRecord] = []
    /// When the next tick is scheduled, in the world's time.
    private var tickNs = UInt64.max

    init(_ owner: SimulatedNode) {
        self.owner = owner
        let boot = owner.world.random.word(
            .gossip, (1 << 40) | UInt64(owner.index), UInt64(owner.boot))
        let record = MemberRecord(
            name: Text64(owner.name), boot: boot | 1, address: GossipWorld.address(owner.index),
            versions: ProtocolRange(oldest: ProtocolVersion.oldestPeer, newest: owner.newestVersion)
        )
        membership = Membership(record, cluster: 1, seed: boot)
    }

    private var world: World { owner.world }
    private var nowNs: UInt64 { owner.now.monotonicNs }

    /// The processes that are believed to run, with this one first.
    var liveBoots: [BootID] {
        (0..<membership.slotCount).filter { [.alive, .suspect].contains(membership.state($0)) }
            .map { membership.record($0).boot }
    }

    func start() {
        let seeds = owner.knownNodes.indices.map(GossipWorld.address)
        membership.start(seeds: seeds, nowNs: nowNs, into: &effects)
        carryOut()
    }

    func leave() {
        membership.leave(nowNs: nowNs, into: &effects)
        carryOut()
    }

    private func carryOut() {
        for index in 0..<effects.datagrams.count { send(effects.datagrams[index]) }
        for index in 0..<effects.streams.count { send(effects.streams[index]) }
        for index in 0..<effects.events.count { tellReplicas(effects.events[index]) }
        if !effects.rejections.isEmpty {
            world.fail("gossip", "node \(owner.index) reports \(effects.rejections[0])")
        }
        effects.removeAll()
        if membership.isRebalancingFrozen { world.probe(.rebalancingFrozen) }
        scheduleTick()
    }

    private func tellReplicas(_ event: MemberEvent) {
        guard let slot = membership.slot(boot: event.boot) else { return }
        let peer = GossipWorld.node(membership.record(slot).address)
        world.note("gossip tells node \(owner.index): node \(peer) \(event.kind)")
        guard peer != owner.index, owner.knows(peer) else { return }
        if event.kind == .left { owner.replicas?.node.setLeaving(peer, true) }
        if event.kind == .joined, world.clusterDefect != .returnIgnored {
            owner.replicas?.node.setLeaving(peer, false)
        }
    }

    private func scheduleTick() {
        let dueNs = membership.nextDeadlineNs
        guard dueNs != .max else { return }
        // The margin lets a clock that runs slow reach the deadline.
        let atNs = world.nowNs + (dueNs - min(dueNs, nowNs)) + 500_000
        guard atNs < tickNs else { return }
        tickNs = atNs
        owner.after(ns: atNs - world.nowNs) { [unowned self] in
            guard tickNs == atNs else { return }
            tickNs = .max
            membership.tick(nowNs: nowNs, into: &effects)
            carryOut()
        }
    }

    // MARK: The network

    private func draw() -> UInt64 {
        world.random.word(.gossip, (1 << 41) | UInt64(owner.index), owner.news.next())
    }

    private func send(_ out: OutboundDatagram) {
        guard RandomSource.unit(draw()) >= Self.loss else { return }
        var sink = ByteSink(capacity: 256)
        GossipCodec.encode(
            out.datagram, updates: effects.updates, first: Int(out.firstUpdate),
            count: Int(out.updateCount), records: effects.records, into: &sink)
        _ = post(Array(sink.bytes), isStream: false, to: GossipWorld.node(out.address))
    }

    /// A stream's number is that of the node at its other end.
    private func send(_ out: OutboundStream) {
        var sink = ByteSink(capacity: 256)
        GossipCodec.encode(
            out.message, updates: effects.updates, first: Int(out.firstUpdate),
            count: Int(out.updateCount), records: effects.records, into: &sink)
        let peer = out.kind == .open ? GossipWorld.node(out.address) : Int(out.stream)
        guard !post(Array(sink.bytes), isStream: true, to: peer), out.kind == .open else { return }
        let isRefused = world.bus.passes(owner.index, peer) && draw() % 2 == 0
        owner.after(ns: isRefused ? 1_000_000 : GossipWorld.connectTimeoutNs) { [unowned self] in
            membership.streamFailed(out.address, nowNs: nowNs, into: &effects)
            carryOut()
        }
    }

    /// - Returns: false if the peer cannot be reached.
    private func post(_ bytes: [UInt8], isStream: Bool, to peer: Int) -> Bool {
        let (from, node) = (owner.index, world.nodes[peer])
        guard world.bus.passes(from, peer), node.gossip?.membership.isStopped == false else {
            return false
        }
        node.after(ns: world.bus.delayNs(from, peer, draw())) { [unowned node] in
            do {
                try bytes.withUnsafeBytes {
                    try node.gossip?.receive($0, isStream: isStream, from: from)
                }
            } catch { node.world.fail("gossip", "node \(from) has sent a bad message: \(error)") }
        }
        return true
    }

    private func receive(_ bytes: UnsafeRawBufferPointer, isStream: Bool, from peer: Int) throws {
        let from = GossipWorld.address(peer)
        if isStream {
            let message = try GossipCodec.decode(
                stream: bytes, updates: &updates, records: &records)
            membership.receive(
                message, updates: updates, records: records, on: UInt32(peer), from: from,
                nowNs: nowNs, into: &effects)
        } else {
            let datagram = try GossipCodec.decode(
                datagram: bytes, updates: &updates, records: &records)
            membership.receive(
                datagram, updates: updates, records: records, from: from, nowNs: nowNs,
                into: &effects)
        }
        carryOut()
    }
}
