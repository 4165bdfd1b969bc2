import EdgeCluster
import EdgeCore
import EdgeJournal
import EdgeMemory
import EdgeTypes
import EdgeWire
import NIOCore

/// One event loop's part in keeping its shards' replicas: carries what its core says to other nodes,
/// to this node's agent and to the disk, and what those say to the core.
final class LoopReplicas: @unchecked Sendable {
    // SAFETY: all mutable state is confined to the loop's `eventLoop`.
    private unowned let loop: NodeLoop
    private unowned let bus: LoopBus
    private let service: ReplicaService
    private let lane: JournalLane
    /// What the disk is to tell, once the journal holds so much.
    private var secures: [Secure] = []
    private var bases: [Base] = []
    private var outgoing = OutgoingCopies()
    /// Copies that are on their way here, by connection and shard.
    private var incoming: [ObjectIdentifier: [ShardID: IncomingCopy]] = [:]
    private var publishedNs: UInt64 = 0
    private var isRetrying = false
    private var isPumping = false
    /// Counts what the disk is to tell: a shard's last word counts.
    private var orders: UInt64 = 0

    /// The store's reconciler hears of commits so often at most.
    private static let publishNs: UInt64 = 20_000_000
    /// What the disk has refused is tried again after this.
    private static let retryMs: Int64 = 200

    private struct Secure {
        var record: SoleRecord
        var order: UInt64
        var last: UInt64
        var incarnation: UInt32
        var position: UInt64
    }

    private struct Base {
        var shard: ShardID
        var incarnation: UInt32
        var copy: ShardCopy
        var born: UInt32
        var order: UInt64
    }

    init(_ loop: NodeLoop, _ bus: LoopBus, _ service: ReplicaService, lane: JournalLane) {
        self.loop = loop
        self.bus = bus
        self.service = service
        self.lane = lane
    }

    // MARK: What the core wants

    /// Does what a step says, in its order.
    func execute(_ outputs: [ReplicaOutput]) {
        var forAgent: [ReplicaOutput] = []
        for output in outputs {
            switch output {
            case .send(let shard, let message, let to):
                if case .begin = message { outgoing.cancel(shard, to: to) }
                bus.send(message, shard, to)
            case .live(let bytes, let to): bus.send(entries: bytes, of: 0, epoch: 0, to)
            case .tail(let shard, let epoch, _, let bytes, let to):
                bus.send(entries: bytes, of: shard, epoch: epoch, to)
            case .copy(_, let epoch, _, let content, let to):
                guard let copy = content as? ShardCopy else {
                    preconditionFailure("not a copy of this core's")
                }
                if let connection = bus.connection(to: to) {
                    outgoing.begin(copy, epoch: epoch, to: to, connection)
                    bus.mark(connection)
                    pump()
                }
            case .propose, .read, .depose, .noted, .handedOver: forAgent.append(output)
            case .secure(let shard, let epoch, let born, let last, let incarnation):
                secures.removeAll { $0.record.shard == shard }
                orders += 1
                secures.append(
                    Secure(
                        record: SoleRecord(
                            shard: shard, epoch: epoch, boot: service.me.boot, born: born,
                            least: UInt32(clamping: last)),
                        order: orders, last: last, incarnation: incarnation,
                        position: loop.lastPosition))
                loop.wantDisk()
            case .learned(let shard, let incarnation):
                orders += 1
                base(shard, incarnation, order: orders)
                forAgent.append(output)
            case .discarded(let shard):
                bases.removeAll { $0.shard == shard }
                secures.removeAll { $0.record.shard == shard }
                service.saved[shard] = 0
                publish(shard)
            case .serves(let shard, _, _, let isNew, _):
                publish(shard)
                if isNew { service.serves(shard) }
            case .stops(let shard, _): publish(shard)
            }
        }
        if !forAgent.isEmpty { service.take(forAgent) }
        publishCommits()
        // Some waited for a step, too.
        if !secures.isEmpty || !bases.isEmpty { diskHolds(loop.committed) }
    }

    /// Has a snapshot made of what was learned, while the loop serves.
    private func base(_ shard: ShardID, _ incarnation: UInt32, order: UInt64) {
        loop.copy(shard) { [weak self] copy in
            // What was dropped meanwhile was learned in vain.
            guard let self, loop.core.replica(of: shard)?.incarnation == incarnation else { return }
            guard loop.core.holds(copy) else { return base(shard, incarnation, order: order) }
            bases.removeAll { $0.shard == shard }
            bases.append(
                Base(
                    shard: shard, incarnation: incarnation, copy: copy, born: loop.core.born(shard),
                    order: order))
            loop.wantDisk()
            diskHolds(loop.committed)
        }
    }

    // MARK: The disk

    /// The journal holds everything up to a position.
    func diskHolds(_ committed: UInt64) {
        for base in bases where base.copy.position <= committed { save(base, committed) }
        bases.removeAll { $0.copy.position <= committed }
        let ready = secures.filter { isReady($0, committed) }
        guard !ready.isEmpty else { return }
        secures.removeAll { isReady($0, committed) }
        let records = ready.map { DiskRecord(record: $0.record, order: $0.order) }
        service.note(records, on: loop.eventLoop) { [weak self] isNoted in
            self?.noted(ready, isNoted)
        }
    }

    private func isReady(_ secure: Secure, _ committed: UInt64) -> Bool {
        secure.position <= committed && loop.core.isBased(secure.record.shard)
    }

    private func noted(_ ready: [Secure], _ isNoted: Bool) {
        guard isNoted else {
            // A full disk. What was asked for since replaces it.
            secures += ready.filter { old in
                !secures.contains { $0.record.shard == old.record.shard }
            }
            return retry()
        }
        for secure in ready {
            loop.tell(
                .secured(
                    secure.record.shard, epoch: secure.record.epoch, last: secure.last,
                    incarnation: secure.incarnation), core: Int(loop.index))
        }
    }

    private func save(_ base: Base, _ committed: UInt64) {
        let record = DiskRecord(
            record: SoleRecord(
                shard: base.shard, epoch: 0, boot: service.me.boot, born: base.born),
            order: base.order)
        let standing = base.copy.snapshot.header
        let header = SnapshotHeader(
            shard: base.shard, epoch: standing.epoch, sequence: standing.sequence, lane: lane,
            position: base.copy.position)
        service.save(
            header, committed: committed, base.copy, record, on: loop.eventLoop
        ) { [weak self] isSaved in
            guard let self else { return }
            guard isSaved else {
                // Unless it was dropped meanwhile.
                let isHeld =
                    loop.core.replica(of: base.shard)?.incarnation == base.incarnation
                    && !bases.contains { $0.shard == base.shard }
                if isHeld { bases.append(base) }
                return retry()
            }
            CopyThreads.submit { [copy = base.copy] in copy.release() }
            service.saved[base.shard] = header.sequence
            loop.tell(.based(base.shard, incarnation: base.incarnation), core: Int(loop.index))
        }
    }

    private func retry() {
        guard !isRetrying else { return }
        isRetrying = true
        loop.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(Self.retryMs)) {
            [weak self] in
            guard let self else { return }
            isRetrying = false
            diskHolds(loop.committed)
        }
    }

    // MARK: The store

    /// What may be shipped of a shard.
    private func publish(_ shard: ShardID) {
        service.shipping.set(
            shard, isServing: loop.core.isServing(shard), born: loop.core.born(shard),
            committed: loop.core.replica(of: shard)?.committed ?? 0)
    }

    private func publishCommits() {
        guard loop.now.monotonicNs >= publishedNs + Self.publishNs else { return }
        publishAll()
    }

    /// What is committed now, of all shards that are served here.
    func publishAll() {
        publishedNs = loop.now.monotonicNs
        for shard in loop.core.shardIDs where loop.core.isServing(shard) { publish(shard) }
    }

    // MARK: Links

    /// A link to another node is new, whoever dialed: what was under way before is lost.
    func linkUp(_ connection: BusConnection, _ number: Int) {
        connection.peerNumber = number
        // Beacons say nothing of what is under way elsewhere.
        guard connection.purpose == .work else { return }
        guard let boot = connection.peer?.boot else { return }
        let other = ReplicaID(node: UInt64(number), boot: boot)
        service.linked(other)
        loop.tellAll(.connected(other))
    }

    func linkDown(_ connection: BusConnection) {
        incoming[ObjectIdentifier(connection)] = nil
        outgoing.end(connection)
    }

    /// Something about replicas has come.
    func received(
        _ message: BusMessage, _ attached: UnsafeRawBufferPointer, on connection: BusConnection
    ) {
        guard connection.peerNumber >= 0, let boot = connection.peer?.boot else { return }
        let from = ReplicaID(node: UInt64(connection.peerNumber), boot: boot)
        switch message {
        case .replica(let shard, let told):
            switch told {
            case .begin(let row, _, _, _):
                service.heard(row)
                endCopy(of: shard, from, ObjectIdentifier(connection))
            case .stale(let row): service.heard(row)
            case .holding, .takeOver: return service.receive(told, shard, from)
            case .seekCopy: service.receive(told, shard, from)
            default: break
            }
            loop.tell(.message(shard, told, from: from), shard)
        case .entries(_, 0, _): receive(live: attached, from, connection)
        case .entries(let shard, let epoch, let first):
            loop.tell(.tail(shard, epoch: epoch, first: first, Array(attached), from: from), shard)
        case .copy(let shard, let piece):
            receive(piece, of: shard, attached, from, connection)
        case .beacon(let number): service.beacon(number, from)
        case .beaconAnswer(let number): service.beaconAnswered(number, from)
        case .request, .command, .reply, .frame, .ping, .pong, .closing, .rooms, .probe, .links:
            preconditionFailure("not about replicas")
        }
    }

    /// Entries go to the cores that have their shards; those of a shard whose copy is on its way
    /// wait for it.
    private func receive(
        live: UnsafeRawBufferPointer, _ from: ReplicaID, _ connection: BusConnection
    ) {
        let copies = incoming[ObjectIdentifier(connection)] ?? [:]
        let cores = loop.peers.count
        if cores == 1, copies.isEmpty {
            return loop.tell(.live(Array(live), from: from), core: 0)
        }
        var parts: [[UInt8]] = Array(repeating: [], count: cores)
        var offset = 0
        while offset < live.count {
            guard let frame = EntryFrames.next(live, offset) else { return connection.close() }
            let bytes = UnsafeRawBufferPointer(rebasing: live[offset..<offset + frame.length])
            if let copy = copies[frame.shard] {
                // Where too much waits, the copy is given up: it may come again.
                if !copy.wait(bytes) { bus.send(.diverged(epoch: copy.epoch), frame.shard, from) }
            } else {
                parts[Int(frame.shard) % cores].append(contentsOf: bytes)
            }
            offset += frame.length
        }
        for (core, part) in parts.enumerated() where !part.isEmpty {
            loop.tell(.live(part, from: from), core: core)
        }
    }

    private func receive(
        _ piece: BusCopy, of shard: ShardID, _ bytes: UnsafeRawBufferPointer, _ from: ReplicaID,
        _ connection: BusConnection
    ) {
        let link = ObjectIdentifier(connection)
        if piece.offset == 0, incoming[link]?[shard]?.isAnnounced(piece) != true {
            incoming[link, default: [:]][shard] = IncomingCopy(piece)
        }
        guard incoming[link]?[shard]?.take(piece, bytes) == true,
            let content = incoming[link]?[shard]?.takeWhole()
        else { return }
        let (configuration, eventLoop) = (loop.core.configuration, loop.eventLoop)
        CopyThreads.submit {
            let image = Result {
                try content.withUnsafeBytes { try ShardImage(of: shard, configuration, $0) }
            }
            eventLoop.execute { [weak self] in self?.take(image, piece, of: shard, from, connection)
            }
            // SAFETY: this is their last owner, and the image has copied what it needs.
            content.withUnsafeBytes { $0.discardPages() }
        }
    }

    /// A copy has been read.
    private func take(
        _ image: Result<ShardImage, any Error>, _ piece: BusCopy, of shard: ShardID,
        _ from: ReplicaID, _ connection: BusConnection
    ) {
        let link = ObjectIdentifier(connection)
        // Unless the link has broken, or another copy has come.
        guard let copy = incoming[link]?[shard], copy.stage == .reading, copy.isOf(piece)
        else { return }
        if copy.isGivenUp { return forgetCopy(of: shard, link) }
        switch image {
        case .success(let image):
            loop.tell(.copy(shard, epoch: piece.epoch, last: piece.last, image, from: from), shard)
            copy.stage = .catchingUp
            catchUp(copy, of: shard, from, link)
        case .failure(let error):
            forgetCopy(of: shard, link)
            service.cannotRead(error)
            bus.send(.diverged(epoch: piece.epoch), shard, from)
        }
    }

    /// Gives the core the entries that waited for a copy, some every millisecond. New ones queue behind
    /// them until none is left.
    private func catchUp(
        _ copy: IncomingCopy, of shard: ShardID, _ from: ReplicaID, _ link: ObjectIdentifier
    ) {
        guard incoming[link]?[shard] === copy else { return }
        for run in copy.nextEntries() { loop.tell(.live(run, from: from), shard) }
        guard copy.hasEntries else { return forgetCopy(of: shard, link) }
        loop.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(1)) { [weak self] in
            self?.catchUp(copy, of: shard, from, link)
        }
    }

    /// A greeting ends the copy before it, at both ends: its answer says what is needed. It overtakes no
    /// entry that the core can take.
    private func endCopy(of shard: ShardID, _ from: ReplicaID, _ link: ObjectIdentifier) {
        guard let copy = incoming[link]?[shard] else { return }
        while copy.stage == .catchingUp, copy.hasEntries {
            for run in copy.nextEntries() { loop.tell(.live(run, from: from), shard) }
        }
        forgetCopy(of: shard, link)
    }

    private func forgetCopy(of shard: ShardID, _ link: ObjectIdentifier) {
        incoming[link]?[shard] = nil
    }

    // MARK: Copies

    /// Most bytes of copies that this loop sends in a second; 0: as many as `CopyPacer` allows.
    func setCopyRate(bytesPerSecond: Int64) {
        outgoing.bytesPerMs = bytesPerSecond == 0 ? 0 : max(1, bytesPerSecond / 1_000)
    }

    /// Sends piece after piece until no copy is left.
    private func pump() {
        guard !isPumping, !outgoing.isEmpty else { return }
        isPumping = true
        loop.copyPacer.submit { [weak self] in
            guard let self else { return }
            let broken = outgoing.sendSome(loop.core, now: loop.eventLoop.now) { bus.mark($0) }
            for input in broken { loop.tell(input, core: Int(loop.index)) }
            bus.flush()
            isPumping = false
            pump()
        }
    }
}
