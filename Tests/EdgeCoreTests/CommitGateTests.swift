import EdgeMachine
import EdgeMemory
import EdgeTypes
import Testing

@Suite("The commit gate")
struct CommitGateTests {
    private static let partner = CommitStream.firstPartner

    @Test(
        "only a reply that needs the disk asks for a sync",
        arguments: [
            (CommitStream.disk, true), (partner, false), (partner | CommitStream.andDisk, true),
        ])
    func syncs(stream: UInt8, isSynced: Bool) {
        var effects = EffectBuffer(capacity: 1)
        effects.answer(
            Ticket(core: 0, generation: 0, connection: 0, position: 0), .null, stream: stream)
        let syncs = CommitGate.needsSync(effects)
        #expect(syncs == isSynced)
    }

    @Test("held replies are looked at only after a step in which the replicas have come further")
    func advances() {
        var gate = CommitGate(isReplicated: true)
        var effects = EffectBuffer(capacity: 1)
        effects.streams = Int(Self.partner) + 1
        var advances: [Bool] = []
        for released in [63, 63, 127, .max, .max, 191] as [UInt64] {
            effects.released[Int(Self.partner)] = released
            advances.append(gate.noteReplicas(effects))
        }
        #expect(advances == [false, false, true, true, false, false])
    }

    @Test("a reply waits for the replicas and for the disk, each if its stream says so")
    func leaves() {
        var gate = CommitGate(isReplicated: true)
        var effects = EffectBuffer(capacity: 1)
        effects.streams = Int(Self.partner) + 1
        effects.released[Int(Self.partner)] = 64
        gate.didSubmit(upTo: 128, syncs: false, isWatched: false)
        gate.noteReplicas(effects)
        #expect(gate.mayLeave(64, Self.partner) && !gate.mayLeave(128, Self.partner))
        #expect(!gate.mayLeave(64, Self.partner | CommitStream.andDisk))
        gate.committed = 128
        #expect(gate.mayLeave(64, Self.partner | CommitStream.andDisk))
        #expect(gate.mayLeave(128, CommitStream.disk) && !gate.mayLeave(128, CommitStream.all))
    }
}
