import EdgeCluster
import Foundation
import Rollout
import Testing
import TopologyFiles

@testable import CLIKubernetes

struct ValuesCheckTests {
    private func topology(
        cluster: String = "live", shards: Int = 16, zones: [String] = ["pod-0", "pod-1", "pod-2"]
    ) throws -> Topology {
        let nodes = zones.enumerated().map { "{name: n\($0), zone: \($1), host: n\($0)}" }
        let text = """
            version: 1
            cluster: \(cluster)
            shards: \(shards)
            replicas: 2
            regions:
              - name: here
                nodes: [\(nodes.joined(separator: ", "))]
            """
        return try TopologyFile.read(text, file: "values").topology
    }

    @Test("the number of nodes may change, but not the name, the shards or the zones")
    func fixedValues() throws {
        func problems(_ wanted: Topology, after installed: Topology? = nil) throws -> [String] {
            ValuesCheck.problems(installed: try installed ?? topology(), wanted: wanted)
        }
        let zoned = try topology(zones: ["a", "b", "c"])
        #expect(try problems(topology(zones: ["pod-0", "pod-1"])) == [])
        #expect(try problems(topology(zones: ["a", "a", "b", "c"]), after: zoned) == [])
        #expect(
            try problems(topology(shards: 32)) == [
                "`shards` cannot change from 16 to 32; set it back"
            ])
        #expect(try problems(topology(cluster: "other", shards: 32)).count == 2)
        #expect(try problems(zoned) == ["`zones` cannot change from [] to [a, b, c]; set it back"])
        #expect(try problems(topology(zones: ["a", "b"]), after: zoned).count == 1)
    }

    @Test("an installation on the volumes of an earlier one needs all of its nodes")
    func reinstallation() throws {
        let (three, two) = (try topology(), try topology(zones: ["pod-0", "pod-1"]))
        let nodes = ["n0", "n1", "n2"]
        #expect(ValuesCheck.problems(installed: three, wanted: three, uninstalled: nodes) == [])
        #expect(
            ValuesCheck.problems(installed: three, wanted: two, uninstalled: nodes) == [
                "the volumes of n2 still have shards; install with `nodes: 3`, and shrink afterwards"
            ])
    }

    @Test("no image closes the way back unasked, and no rollback undoes a finished upgrade")
    func protocols() {
        func problem(_ pin: Int?, spoken: Int, newImage: Bool, newest: Int = 27) -> String {
            ValuesCheck.problem(pinned: pin, spoken: spoken, changesImage: newImage, newest: newest)
                ?? ""
        }
        #expect(problem(nil, spoken: 26, newImage: true).contains("for good"))
        #expect(problem(26, spoken: 26, newImage: true) == "")
        #expect(problem(27, spoken: 26, newImage: true) == "")
        #expect(problem(nil, spoken: 26, newImage: false) == "")
        #expect(problem(nil, spoken: 27, newImage: true) == "")
        #expect(problem(26, spoken: 27, newImage: false).contains("is finished"))
        #expect(problem(nil, spoken: 28, newImage: true).contains("is finished"))
    }
}

struct ReleaseStateTests {
    private let wanted = ["d-0", "d-1", "d-2"]

    private func pod(
        _ ordinal: Int, revision: String = "new", runs: Bool = true, extra: String = ""
    )
        -> String
    {
        """
        {"metadata": {"name": "d-\(ordinal)", "uid": "u", \(extra)
                      "labels": {"controller-revision-hash": "\(revision)"}},
         "spec": {"containers": []},
         "status": {"containerStatuses": [{"name": "downpour", "started": \(runs)}]}}
        """
    }

    private func state(_ pods: [String], replicas: Int = 3, observed: Int = 2) throws
        -> ReleaseState
    {
        let set = """
            {"metadata": {"name": "d", "uid": "u", "generation": 2},
             "spec": {"replicas": \(replicas)},
             "status": {"observedGeneration": \(observed), "updateRevision": "new"}}
            """
        return ReleaseState(
            sets: [try JSONDecoder().decode(StatefulSetObject.self, from: Data(set.utf8))],
            pods: try pods.map { try JSONDecoder().decode(PodObject.self, from: Data($0.utf8)) },
            cluster: ClusterState(running: Set(wanted), replicas: 2, protocolVersion: 27))
    }

    private func next(_ state: ReleaseState, isEarly: Bool = false) -> Decision {
        state.situation(for: wanted, isEarly: isEarly).next
    }

    private func problem(_ kind: String, _ subjects: [String]) -> ClusterState.Problem {
        ClusterState.Problem(kind: kind, isCritical: false, subjects: subjects, text: kind)
    }

    @Test("an old pod is replaced only while all others run, and the verdict allows it")
    func restarts() throws {
        let old = pod(1, revision: "old")
        var calm = try state([pod(0), old, pod(2)])
        #expect(next(calm) == .take(.restart("d-1")))
        #expect(next(calm, isEarly: true) == .done)
        calm.cluster?.problems = [problem("shards_short", [])]
        #expect(next(calm) == .wait(.verdict([problem("shards_short", [])])))
        let stopping = pod(0, extra: #""deletionTimestamp": "now","#)
        for others in [[pod(2)], [stopping, pod(2)], [pod(0, runs: false), pod(2)]] {
            #expect(next(try state([old] + others)) == .wait(.processes(["d-0"])))
        }
        #expect(next(try state([pod(0), old, pod(2), pod(3)])) == .wait(.processes(["d-3"])))
    }

    @Test("no pod counts as up to date before the controller has seen the change")
    func unobservedChange() throws {
        #expect(
            next(try state([pod(0), pod(1), pod(2)], observed: 1)) == .wait(.processes(wanted)))
    }

    @Test("a pod that cannot start with the old values gets the new ones")
    func brokenPod() throws {
        let pods = [pod(0, revision: "old", runs: false), pod(1), pod(2)]
        #expect(next(try state(pods)) == .take(.start(["d-0"])))
    }

    @Test("pods go without a move only if the cluster says that they hold nothing")
    func shrinking() throws {
        var large = try state([], replicas: 5)
        #expect(!large.mayLoseShards(keeping: wanted))
        large.cluster?.moves = .moving(1)
        #expect(large.mayLoseShards(keeping: wanted))
        large.cluster?.moves = .settled
        large.cluster?.removals = ["d-3"]
        #expect(large.mayLoseShards(keeping: wanted))
        large.cluster = nil
        #expect(large.mayLoseShards(keeping: wanted))
        #expect(!large.mayLoseShards(keeping: wanted + ["d-3", "d-4"]))
    }

    @Test("while TLS is turned on, only the silence of the other side is excused")
    func twoSides() {
        let (short, own) = (problem("shards_short", []), problem("node_unasked", ["d-0", "d-2"]))
        let all = ReleaseState.problems(ofSides: [
            (["d-0"], [problem("node_unasked", ["d-1", "d-2"]), short]),
            (["d-1", "d-2"], [short, own]),
        ])
        #expect(all == [short, own])
    }
}

struct BackupShelfTests {
    @Test("only the oldest verified backups are deleted, and never the one just written")
    func pruning() {
        let names = (1...4).map { BackupShelf.name(at: Date(timeIntervalSince1970: Double($0))) }
        #expect(names[0] == "1970-01-01T000001Z")
        let draft = names[0] + BackupShelf.unverifiedSuffix
        let shelf = BackupShelf(names: names.reversed() + [draft, "lost+found", "mine.unverified"])
        #expect(shelf.unverified == [draft])
        #expect(shelf.outdated(keeping: 2, newest: names[3]) == [names[0], names[1]])
        #expect(shelf.outdated(keeping: 1, newest: names[0]) == Array(names[1...]))
        #expect(shelf.outdated(keeping: 9, newest: names[3]) == [])
    }
}
