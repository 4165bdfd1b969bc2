import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Requests that name a region: in a pool's id, in a wallet, or as the region of the user's wallet.
extension PoolMachine {
    /// Rejects a creation or a payment that names a region which cannot be used.
    func rejectsRegion(
        _ request: Request, _ payload: Payload?, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        var rejection: KnownRegions.Rejection?
        switch payload {
        case .definition(let definition, _):
            let known = log.knownRegions
            rejection =
                known.rejection(of: definition.homeRegion)
                ?? known.rejection(of: definition.funder?.region)
        case .walletPayment(_, let payee, let fee), .orderStep(.price(let payee, let fee, _, _, _)):
            let known = log.knownRegions
            rejection = known.rejection(of: payee.region) ?? known.rejection(of: fee?.wallet.region)
        case .text where request.walletRegion != 0:
            effects.fail(request.ticket, .badArgument, "WALLET_REGION needs WALLET", waits: false)
            return true
        default: break
        }
        guard let rejection else { return false }
        effects.fail(request.ticket, rejection.code, rejection.text, waits: false)
        return true
    }

    /// The wallet of a request's user; nil if the request has been rejected.
    func wallet(
        of user: UserName, _ request: Request, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> WalletName? {
        do { return try log.knownRegions.wallet(of: user, regionKey: request.walletRegion) } catch {
            log.counters.errors &+= 1
            effects.fail(request.ticket, error.code, error.text, waits: false)
            return nil
        }
    }

    /// Journals the `GrantPayee` of a grab with a wallet region, if the grab is about to be granted.
    ///
    /// - Returns: false if the grab has been rejected.
    @inline(never)
    mutating func namePayee(
        _ batch: borrowing RequestBatch, _ index: Int, _ plan: GrabPlan, requestHash: UInt64,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Bool {
        let (request, slot) = (batch.requests[index], Int(plan.slot))
        let nowMs = log.shards[slices[slot].localShard].following(log.now.wallMs).timeMs
        let decision = slices[slot].decide(
            plan.user, hash: plan.hash, requestHash: requestHash, nowMs: nowMs)
        guard case .grant = decision, !batch.storageIsFull,
            let escrow = pools[slices[slot].poolIndex].escrow
        else { return true }
        let user = batch.userPayload(of: request)?.userText.map(UserName.text) ?? .number(plan.user)
        guard let wallet = wallet(of: user, request, &log, into: &effects) else { return false }
        let shard = slices[slot].shard
        log.append(
            .record(GrantPayee(escrow: escrow, wallet: wallet).record), to: shard, into: &effects)
        log.notify(.payee(escrow: escrow, wallet: wallet), on: shard)
        return true
    }
}
