import EdgeMachine

/// Every request that a running node has read gets a reply within the request timeout, also while
/// faults last. The time begins again when a paused process continues.
enum DeadlineOracle {
    private static let intervalNs: UInt64 = 100_000_000

    /// Checks from now until the end of the run, if the scenario has a request timeout.
    static func watch(_ world: World) {
        guard let timeout = world.scenario.requestTimeout else { return }
        for node in world.nodes where node.isRunning {
            for case let connection? in node.connections {
                guard let started = connection.started else { continue }
                let waitedMs = (world.nowNs - max(started.atNs, node.resumedNs)) / 1_000_000
                guard waitedMs > timeout.ms else { continue }
                return world.fail(
                    "deadline",
                    "attempt \(connection.attempt) of operation \(connection.operation) has had no "
                        + "reply from node \(node.index) for \(waitedMs) ms", kind: .liveness)
            }
        }
        world.schedule(world.nowNs + intervalNs, .sweep { [unowned world] in watch(world) })
    }
}
