import EdgeTypes
import EdgeWire
import Pools

/// No node writes a domain's record, a correction, a settlement or a text user while another runs a
/// release that could not read it.
final class UpgradeOracle: Oracle {
    let name = "upgrade"

    func wrote(_ world: World, _ node: Int, _ header: EntryHeader, _ entry: Entry) {
        guard world.scenario.isUpgraded, world.scenario.isCluster,
            let version = Self.version(of: entry),
            let old = world.nodes.first(where: { $0.newestVersion < version })
        else { return }
        world.fail(name, "node \(old.index) lacks protocol \(version), which \(entry) needs")
    }

    private static func version(of entry: Entry) -> UInt16? {
        switch entry {
        case .poolCreated(let definition, _) where definition.hasOptionBlock:
            ProtocolVersion.optionBlock
        case .poolFunded(_, _, _, _, _, .some), .sliceResolved(_, _, _, _, .some):
            ProtocolVersion.saleEndings
        case .poolControlled(_, let control, _, _, _, _) where control.givesBack:
            ProtocolVersion.saleEndings
        case .orderReserved(_, .some), .orderCancelled(_, isExcused: true),
            .poolFunded(_, _, _, _, .some, _):
            ProtocolVersion.ownBooks
        case .stockWithdrawn(let step) where step.stamp != nil: ProtocolVersion.ownBooks
        case .poolControlled(_, let control, _, _, _, _) where control.drains || control.withholds:
            ProtocolVersion.ownBooks
        case .poolControlled(_, _, _, _, _, .some): ProtocolVersion.poolRecords
        case .poolCreated(let definition, _) where definition.needsPoolRecords:
            ProtocolVersion.poolRecords
        case .record where entry.setsTimeBack: ProtocolVersion.clocks
        case .orderExtended(let extended) where extended.requestHash == 0: ProtocolVersion.clocks
        case .poolCreated(let definition, _) where definition.layout?.isPeak == true:
            ProtocolVersion.peakLayouts
        case .poolCreated(let definition, _) where definition.needsRegionRules:
            ProtocolVersion.regionRules
        case .poolCreated(let definition, _) where definition.keepsEveryEntry:
            ProtocolVersion.sealedDraws
        case .poolControlled(_, let control, _, _, _, _) where control.drawClock != DrawClock():
            ProtocolVersion.sealedDraws
        case .record(let record) where record.domain == PoolRecord.domain:
            switch PoolRecord(record) {
            case .doubted(_, 1..., _): ProtocolVersion.saleEndings
            case .created, .totalsOwed, .settled, .doubted: ProtocolVersion.ownBooks
            default: ProtocolVersion.draws
            }
        case .poolCreated(let definition, _) where definition.layout != nil: ProtocolVersion.layouts
        case .retirement(_, .appendix): ProtocolVersion.layouts
        case .retirement: ProtocolVersion.retiredPools
        case .poolCreated(let definition, _) where definition.needsDraws: ProtocolVersion.draws
        case .record: ProtocolVersion.envelopes
        case .stockWithdrawn, .orderExtended: ProtocolVersion.wallets
        case .poolControlled(_, let control, _, _, _, _) where control.offer != nil:
            ProtocolVersion.wallets
        case .orderRefunded(let refund) where refund.settles != nil: ProtocolVersion.namedRefunds
        case .claim(let claim) where claim.userText != nil: ProtocolVersion.textUsers
        case .orderReserved(let order, _) where order.userText != nil: ProtocolVersion.textUsers
        case .poolCreated(let definition, _) where definition.userSecret != nil:
            ProtocolVersion.textUsers
        default: nil
        }
    }
}
