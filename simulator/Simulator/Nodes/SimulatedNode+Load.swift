import EdgeMemory
import EdgeTypes

/// The load of a core, which decides when it sends credits and logs acknowledgements.
extension SimulatedNode {
    private static let spellNs: UInt64 = 3_000_000_000

    /// A run has too few clients to make a loop busy. So with every third seed of a scenario with
    /// domains, each core is busy for three quarters of the time in which they act.
    func isBusy(_ core: Int) -> Bool {
        guard world.random.seed.isMultiple(of: 3), world.domains?.isBusy == true else {
            return false
        }
        let entity = (1 << 48) | (UInt64(index) << 8) | UInt64(core)
        return world.random.below(4, .service, entity, world.nowNs / Self.spellNs) > 0
    }

    /// Plays `WalletDefect.heardWhenSent` after a step.
    func hearSentRecords(_ core: Int) {
        guard isBusy(core) else { return }
        for case .outbox(let sent) in cores[core].effects.frames.map(\.frame) {
            guard let number = sent.records.last?.origin?.number else { continue }
            let forged = OutboxBatch(
                from: sent.to, to: sent.from, acknowledged: number, records: [])
            cores[core].batch.frames.append(.outbox(forged))
            scheduleTick(core)
        }
    }
}
