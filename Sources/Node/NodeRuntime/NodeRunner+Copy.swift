import Cashier
import EdgeBus
import EdgeCluster
import EdgeCore
import EdgeMemory
import EdgeServer
import EdgeStores
import EdgeTypes
import Logging
import NIOCore
import Pools
import Synchronization

/// A data directory that is a copy.
extension NodeRunner {
    private static let poolsAtOnce = 512

    /// Records the pools that this start has paused, or must have paused. Call it once the shards are open.
    func reportCopy() async throws {
        guard var copy = FoundCopy.read(in: directory) else { return }
        isCopy.store(true, ordering: .relaxed)
        let known = copy.pools.count
        for loop in loops {
            for found in try await loop.eventLoop.submit({ loop.core.restoredPools }).get() {
                let pool = FoundCopy.Pool(isRain: found.family == .rain, name: "\(found.name)")
                guard found.isAtHome || isOnAnotherNode(pool.key) else { continue }
                copy.pools.insert(pool)
                if !found.isAtHome { copy.running.insert(pool) }
            }
        }
        if copy.pools.count > known { try copy.write(to: directory) }
        log.error(
            "the data directory is a copy, so its open pools are paused; run `downpour recover`",
            metadata: ["pools": "\(copy.pools.count)"])
    }

    private func isOnAnotherNode(_ pool: PoolKey) -> Bool {
        guard let plan = options.cluster, !plan.owners.isEmpty else { return false }
        let home = Placement(shards: options.shards, cores: 1).home(of: pool)
        return Int(plan.owners[Int(home)]) != plan.own
    }

    /// Has other nodes pause the pools of which the copy has slices. It tries until all have.
    func pauseCopiedSlices() async {
        guard var copy = FoundCopy.read(in: directory), !copy.running.isEmpty else { return }
        repeat {
            copy.running = await send(.poolPause, to: copy.running)
            if copy.running.isEmpty {
                // After a failure, the next start only asks again.
                try? copy.write(to: directory)
                return
            }
        } while (try? await Task.sleep(for: .milliseconds(100))) != nil
    }

    /// Takes the operator's answer. The books of an older copy lack payments, as a backup's do, so
    /// the cashier then pauses as after a restore. It is safe to repeat.
    ///
    /// - Returns: a pool whose home has not replied, if that is why nothing is settled yet.
    package func settleCopy(isOlder: Bool) async throws -> String? {
        guard let copy = FoundCopy.read(in: directory) else { return nil }
        // A pause that is still on its way would arrive after the RESUME.
        if let pool = copy.running.first { return pool.name }
        if !isOlder, let pool = await send(.poolResume, to: copy.pools).first { return pool.name }
        try await BackgroundThread.run { [self] in
            if isOlder {
                let nowMs = shared.time.now().wallMs
                let backup = RestoreFile.text(ofBackup: nowMs)
                let restore = RestoredPayments(backup: backup, atMs: nowMs)
                try restore.write(to: directory)
                shared.historyGaps.withLock { $0[restore.gap] = [] }
            } else {
                copy.original?.invalidate(for: directory)
            }
            try FoundCopy.remove(in: directory)
        }
        for loop in loops { try await loop.eventLoop.submit { loop.core.isCopy = false }.get() }
        isCopy.store(false, ordering: .relaxed)
        return nil
    }

    /// Begins or ends the `RestorePause` of pools.
    ///
    /// - Returns: those that must be asked again. Any other error means that the pool has ended.
    private func send(_ operation: EdgeTypes.Operation, to pools: Set<FoundCopy.Pool>) async
        -> Set<FoundCopy.Pool>
    {
        let all = Array(pools)
        var left: Set<FoundCopy.Pool> = []
        for start in stride(from: 0, to: all.count, by: Self.poolsAtOnce) {
            let tasks = all[start...].prefix(Self.poolsAtOnce).map { pool in
                let (request, payload) = RestorePause.request(operation, pool.key, pool.family)
                return (pool, Task { await ask(request, payload: payload) })
            }
            for (pool, task) in tasks {
                guard case .error(let code, _) = await task.value else { continue }
                if code == .tryAgain || code == .unknown { left.insert(pool) }
            }
        }
        return left
    }
}

extension FoundCopy.Pool {
    fileprivate var family: PoolFamily { isRain ? .rain : .stock }
    fileprivate var key: PoolKey { .of(family, Text64(name.utf8) ?? Text64()) }
}
