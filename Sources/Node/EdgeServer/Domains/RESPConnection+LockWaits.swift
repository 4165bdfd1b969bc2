import Coordinator
import EdgeMachine
import Locks

/// Withdraws the requests that wait for locks when their client hangs up.
extension RESPConnection {
    /// Call it before the command is submitted.
    func noteLockWait(_ command: DeclaredCommand, _ arguments: inout CommandArguments) {
        guard let wait = LockWait(command, &arguments, id: { .random(in: 0 ... .max) }) else {
            return
        }
        lockWaits.removeFirst(lockWaits.prefix { !isUnanswered($0.position) }.count)
        lockWaits.append((nextIn, wait))
    }

    func abandonLockWaits() {
        for (position, wait) in lockWaits where isUnanswered(position) {
            // If this is lost, the lock's ttl still ends the wait of the others.
            loop.coordinator.run(LockWait.abandon, wait.given) { _ in }
        }
        lockWaits = []
    }

    private func isUnanswered(_ position: UInt32) -> Bool { position &- nextOut < outstanding }
}
