import EdgeCore
import EdgeTypes
import EdgeWire

/// What arrives on a core's links.
extension CoreReplicas {
    /// A data link to a peer is new. Messages on the previous one may be lost.
    package func linkUp(to peer: ReplicaID) {
        precondition(peer.node != me.node)
        host.report(.linked(peer))
        for core in 0..<cores { host.tell(.connected(peer), core: core) }
    }

    package func linkDown(_ link: LinkID) {
        incoming[link] = nil
        outgoing.end(link)
    }

    /// Takes a message about replicas.
    ///
    /// - Returns: false if it is damaged; the host then closes the link.
    package func receive(
        _ message: BusMessage, _ attached: UnsafeRawBufferPointer, from peer: ReplicaID,
        on link: LinkID
    ) -> Bool {
        switch message {
        case .replica(let shard, let message): receive(message, shard, peer, link)
        case .positions(let positions): receive(positions, from: peer)
        case .entries(_, 0, _): return receive(live: attached, peer, link)
        case .entries(let shard, let epoch, let first):
            tell(.tail(shard, epoch: epoch, first: first, Array(attached), from: peer), shard)
        case .copy(let shard, let piece): receive(piece, attached, of: shard, peer, link)
        case .beacon(let number): host.report(.heartbeat(number, isReply: false, from: peer))
        case .beaconAnswer(let number): host.report(.heartbeat(number, isReply: true, from: peer))
        case .request, .command, .reply, .frame, .ping, .pong, .closing, .rooms, .probe, .links:
            preconditionFailure("a message that is not about replicas")
        }
        return true
    }

    private func receive(
        _ message: ReplicaMessage, _ shard: ShardID, _ peer: ReplicaID, _ link: LinkID
    ) {
        switch message {
        case .begin(let row, _, _, _, _):
            host.report(.heard(row))
            endCopy(of: shard, peer, link)
        case .stale(let row): host.report(.heard(row))
        case .holding, .takeOver: return host.report(.message(message, shard, from: peer))
        case .seekCopy: host.report(.message(message, shard, from: peer))
        case .copy, .entries, .position, .kept, .diverged, .resumed, .noted: break
        }
        tell(.message(shard, message, from: peer), shard)
    }

    /// Entries go to the cores of their shards. Those of a shard whose copy is arriving wait for it.
    private func receive(live: UnsafeRawBufferPointer, _ peer: ReplicaID, _ link: LinkID) -> Bool {
        let copies = incoming[link] ?? [:]
        if copies.isEmpty, cores == 1 || areOwn(live) {
            host.tell(.live(Array(live), from: peer), core: index)
            return true
        }
        var parts: [[UInt8]] = Array(repeating: [], count: cores)
        var offset = 0
        while offset < live.count {
            guard let frame = EntryFrames.next(live, offset) else { return false }
            let bytes = UnsafeRawBufferPointer(rebasing: live[offset..<offset + frame.length])
            if let copy = copies[frame.shard] {
                // If too much waits, the copy is given up. The primary may send another.
                if !copy.wait(bytes) {
                    host.send(.diverged(epoch: copy.epoch), frame.shard, to: peer)
                }
            } else {
                parts[Int(frame.shard) % cores].append(contentsOf: bytes)
            }
            offset += frame.length
        }
        for (core, part) in parts.enumerated() where !part.isEmpty {
            host.tell(.live(part, from: peer), core: core)
        }
        return true
    }

    /// True if all entries are for this core, as they are between nodes with equally many cores.
    private func areOwn(_ entries: UnsafeRawBufferPointer) -> Bool {
        var offset = 0
        while offset < entries.count {
            guard let frame = EntryFrames.next(entries, offset), Int(frame.shard) % cores == index
            else { return false }
            offset += frame.length
        }
        return offset > 0
    }

    // MARK: Copies

    private func receive(
        _ piece: BusCopy, _ bytes: UnsafeRawBufferPointer, of shard: ShardID, _ peer: ReplicaID,
        _ link: LinkID
    ) {
        if piece.offset == 0, incoming[link]?[shard]?.isAnnounced(piece) != true {
            incoming[link, default: [:]][shard] = IncomingCopy(piece)
        }
        guard let copy = incoming[link]?[shard], copy.take(piece, bytes),
            let content = copy.takeWhole()
        else { return }
        host.decode(content, of: shard) { [weak self] image in
            // The link may have broken, or another copy may have begun.
            guard let self, incoming[link]?[shard] === copy else { return }
            precondition(copy.stage == .reading)
            guard let image, !copy.isGivenUp else {
                incoming[link]?[shard] = nil
                if !copy.isGivenUp { host.send(.diverged(epoch: piece.epoch), shard, to: peer) }
                return
            }
            tell(.copy(shard, epoch: piece.epoch, last: piece.last, image, from: peer), shard)
            copy.stage = .catchingUp
            catchUp(copy, of: shard, peer, link)
        }
    }

    /// Gives the core the entries that have waited for a copy, some every millisecond. New ones queue
    /// behind them until none is left.
    private func catchUp(_ copy: IncomingCopy, of shard: ShardID, _ peer: ReplicaID, _ link: LinkID)
    {
        guard incoming[link]?[shard] === copy else { return }
        for run in copy.nextEntries() { tell(.live(run, from: peer), shard) }
        guard copy.hasEntries else {
            incoming[link]?[shard] = nil
            return
        }
        host.after(ns: 1_000_000) { [weak self] in self?.catchUp(copy, of: shard, peer, link) }
    }

    /// A handshake ends the copy before it, at both ends, and its reply says what is still needed. It
    /// overtakes no entry that the core can take.
    private func endCopy(of shard: ShardID, _ peer: ReplicaID, _ link: LinkID) {
        guard let copy = incoming[link]?.removeValue(forKey: shard) else { return }
        while copy.stage == .catchingUp, copy.hasEntries {
            for run in copy.nextEntries() { tell(.live(run, from: peer), shard) }
        }
    }
}
