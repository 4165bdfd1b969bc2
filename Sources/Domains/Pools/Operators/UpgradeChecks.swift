import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// Rejects commands that some node could not read yet, during a rolling upgrade.
enum UpgradeChecks {
    /// Why some node could not read or replay a new pool; nil if all can.
    static func problem(creating pool: PoolDefinition, spoken: UInt16) -> String? {
        if spoken < ProtocolVersion.poolRecords, pool.tiers.hasSpacesInNames {
            return PoolProblem.prizeNamesNeedUpgrade
        }
        let draft = PoolDraft(pool)
        let declared = OptionDeclaration.all(of: pool.kind.family)
        if let late = declared.first(where: {
            $0.since > spoken && draft.value(of: $0.option) != nil
        }) {
            // The error names all options of that protocol, of rains and SKUs alike.
            let all = OptionDeclaration.all(of: .rain) + OptionDeclaration.all(of: .stock)
            let names = PoolOption.allCases.filter { option in
                all.contains { $0.option == option && $0.since == late.since }
            }.map(\.keyword)
            return "\(names.listed(with: "and")) \(names.count == 1 ? "needs" : "need") "
                + "protocol \(late.since) on every node; finish the upgrade"
        }
        guard spoken < ProtocolVersion.draws, pool.needsDraws else { return nil }
        return "DRAW, GROUP, EXCLUDE and named prizes need protocol \(ProtocolVersion.draws) on "
            + "every node; finish the upgrade"
    }

    /// Rejects a request that only `ProtocolVersion.wallets` has. Call it while some node runs an
    /// earlier protocol.
    ///
    /// - Returns: true if the request was rejected.
    static func rejectsCorrection(_ request: Request, into effects: inout EffectBuffer) -> Bool {
        let command: String
        switch request.operation {
        case .poolWithdraw: command = "STOCK.WITHDRAW"
        case .orderExtend: command = "ORDER.EXTEND"
        case .poolAlter where request.altersOffer: command = "STOCK.ALTER with PRICE or HOLD"
        default: return false
        }
        effects.fail(
            request.ticket, .tryAgain,
            "\(command) needs protocol \(ProtocolVersion.wallets) on every node; "
                + "finish the upgrade", waits: false)
        return true
    }

    /// Rejects a request with an option that needs `ProtocolVersion.ownBooks`. Call it while some node
    /// runs an earlier protocol.
    static func rejectsOwnBooks(
        _ request: Request, _ payload: Payload?, into effects: inout EffectBuffer
    ) -> Bool {
        let option: String
        switch request.operation {
        case .reserve where payload?.note != nil: option = "a reservation's note"
        case .orderPay where request.chargedFen != nil: option = "CHARGED"
        case .orderCancel where request.isExcused: option = "UNPAID no"
        case .poolWithdraw where request.leavesPending: option = "PENDING yes"
        default: return false
        }
        effects.fail(
            request.ticket, .tryAgain,
            "\(option) needs protocol \(ProtocolVersion.ownBooks) on every node; finish the upgrade",
            waits: false)
        return true
    }

    /// Rejects a command with a time such as `+5m` while some node could not read it.
    ///
    /// - Returns: true if the command was rejected.
    static func rejectsRelativeTime(
        _ request: Request, _ payload: Payload?, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        guard log.spoken < ProtocolVersion.relativeTimes else { return false }
        var terms = PoolTerms()
        if case .definition(let definition, _) = payload { terms = definition.initial }
        if case .alteration(let opensMs, let closesMs, _, _) = payload {
            terms = PoolTerms(opensMs: opensMs ?? 0, closesMs: closesMs ?? 0)
        }
        guard terms.hasRelativeTime else { return false }
        effects.fail(
            request.ticket, .tryAgain,
            "a time such as +5m needs protocol \(ProtocolVersion.relativeTimes) on every node; "
                + "finish the upgrade, or give a date and time")
        return true
    }
}
