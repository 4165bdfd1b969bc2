import EdgeCluster
import EdgeTypes
import Logging
import NodeBasics
import Synchronization

/// A node's `LinkHealth`, which all event loops share, and its log lines. Guards itself.
package final class LinkMonitor: Sendable {
    private let health: Mutex<LinkHealth>
    /// The nodes to which the first loop has a data link, each with the process that it leads to.
    let linkedNodes = Mutex<[Int: BootID]>([:])
    /// The nodes that exchange heartbeats with this one.
    let partners = Mutex<[Int]>([])
    private let view: ClusterView
    private let log: Logger

    package init(_ view: ClusterView, loops: Int, _ log: Logger) {
        self.view = view
        self.log = log
        let plan = view.plan
        health = Mutex(
            LinkHealth(
                me: plan.own, regions: plan.regions.ofNode, lanes: loops,
                nowNs: SystemClock.now().monotonicNs))
    }

    package var verdict: LinkVerdict { health.withLock { $0.verdict } }

    /// Calls `body` with the current time, which is read under the lock so that it never goes back.
    func withHealth<Result: Sendable>(_ body: (inout LinkHealth, UInt64) -> Result) -> Result {
        health.withLock { body(&$0, SystemClock.now().monotonicNs) }
    }

    /// Renews the verdict, and logs what has changed.
    ///
    /// - Returns: the report for the other nodes.
    func tick(symptoms: [Unfitness]) -> LinkReport {
        let before = verdict
        let (report, me) = withHealth { ($0.tick(nowNs: $1, symptoms: symptoms), $0.me) }
        let after = verdict
        guard after != before else { return report }
        // The two ends log a link; all other nodes would only repeat them.
        let old = before.broken.compactMap { $0.peer(of: me) }
        let new = after.broken.compactMap { $0.peer(of: me) }
        for peer in new where !old.contains(peer) {
            log.warning(
                "the link to a running node carries no data; check firewalls, routes and the MTU",
                metadata: ["peer": "\(view.name(peer))"])
        }
        for peer in old where !new.contains(peer) {
            log.info(
                "the link to a node no longer counts as broken",
                metadata: ["peer": "\(view.name(peer))"])
        }
        if let reason = after.unfitness, reason != before.unfitness {
            log.warning(
                "this node is unfit: \(reason.text)", metadata: ["remedy": "\(reason.remedy)"])
        } else if after.unfitness != before.unfitness {
            log.info("this node is fit again")
        }
        if report.isSidelined, !before.sidelined.contains(me) {
            log.error("this node is sidelined; other nodes take the shards that they can")
        } else if !report.isSidelined, before.sidelined.contains(me) {
            log.info("this node is no longer sidelined")
        }
        return report
    }
}
