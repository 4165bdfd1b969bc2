import ArgumentParser
import CLIShared
import EdgeAdmin
import EdgeCluster
import Foundation
import TopologyFiles

/// Carrying a plan out: the nodes do, also when nobody looks. What an operator decides is held by
/// the arbiter.
extension TopologyCommand {
    struct Apply: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Move the shards of a running cluster to match a topology file.",
            discussion: """
                The plan starts from where the shards are now. The nodes carry it out shard by \
                shard, and continue even if this command is killed. The command shows the \
                progress until they finish. With --expect, it rejects any plan but the one that \
                `topology plan --admin` has shown. While moves are paused, the nodes store the \
                plan, but move no shard.

                Exit code 0: done; 1: the plan was rejected, paused or replaced, or a node to \
                remove is down and has the only copies of some shards.
                """)

        @Argument(help: "The new topology file.") var file: String
        @Option(help: "Apply only the plan with this hash, from `topology plan --admin`.")
        var expect: String?
        @Option(help: "How many shards of a node may move at the same time: 1 to 1024.")
        var shardsAtOnce = RunningCluster.usualShardsAtOnce
        @Option(help: "The most bytes a second that each event loop copies, such as 50M.")
        var rate: ByteCount?
        @Option(help: "Seconds to wait for nodes of the file that have not joined yet: 0 to 3600.")
        var joinTimeout = 15
        @Flag(help: "Move shards even while so many nodes are failing that moves are frozen.")
        var ignoreFreeze = false
        @Flag(help: "Do not wait for the moves to finish.") var noWait = false
        @Flag(help: "At a terminal, do not ask before removing nodes or copies.") var yes = false
        @Option(
            help:
                "The folder of `downpour init`: also renew the lists of nodes in its nginx/, haproxy/ and prometheus/, as `topology export` does without --region and --viewers-per-node."
        )
        var export: String?
        @OptionGroup var options: AdminOptions

        func validate() throws {
            guard rate?.bytes != 0 else { throw ValidationError("--rate: more than 0") }
            guard (0...3_600).contains(joinTimeout) else {
                throw ValidationError("--join-timeout: expected 0 to 3600, got \(joinTimeout)")
            }
            guard (1...1_024).contains(shardsAtOnce) else {
                throw ValidationError("--shards-at-once: 1 to 1024")
            }
        }

        func run() async throws {
            let source = try TopologyCommand.read(file)
            let topology = source.topology
            let exports = try export.map { try Export.all(in: $0, admin: options.admin) } ?? []
            let cluster = try await joinedCluster(topology)
            let plan = try cluster.plan(to: topology)
            if let expect, expect != "\(plan.hash)" {
                Console.note(
                    "downpour topology: the cluster has changed, so the plan is now \(plan.hash)")
                throw Exit.failed
            }
            Console.note(
                "plan \(plan.hash): \(plan.copies) copies, \(plan.handOvers) hand-overs")
            var report = TopologyReport(
                plan: plan, cost: nil, file: source, cluster: cluster)
            await report.checkMemory(of: cluster)
            for note in report.warnings + report.unusedNotes {
                Console.note("! " + note)
            }
            let difference = try await TopologyDifference(from: cluster, to: source)
            Console.note(difference.text)
            try confirm(
                difference.removals,
                dropsCopies: cluster.wanted.contains { $0.count > topology.replicas })
            var decision = try cluster.decision(for: source, plan)
            decision.shardsAtOnce = shardsAtOnce
            decision.bytesPerSecond = rate.map { Int64(clamping: $0.bytes) }
            if ignoreFreeze { decision.ignoreFreeze = true }
            let answer = try await options.client.require(AdminAPI.applyTopology, decision)
            let decided = try RunningCluster(options.client, answer)
            try await cluster.requireMovable(to: topology)
            for export in exports {
                for path in try await export.writeFiles() { Console.note("wrote \(path)") }
            }
            if exports.isEmpty, plan.handOvers > 0 || difference.changes?.isEmpty != true {
                Console.note(
                    "the lists of nodes are now out of date: run `downpour topology export PROGRAM "
                        + "--admin \(options.admin)` for your balancers and Prometheus, and reload the balancers"
                )
            }
            if noWait { return tell(decided, options, difference) }
            tell(try await follow(decided), options, difference)
        }

        /// `--json` and `--expect` mark a script, which may have been started from a terminal.
        private func confirm(_ removals: [String], dropsCopies: Bool) throws {
            let losses = removals + (dropsCopies ? ["copies of every shard"] : [])
            guard !losses.isEmpty, !yes, !options.json, expect == nil, isatty(0) == 1,
                Console.isTerminal
            else { return }
            if Console.confirms("Type yes to remove \(losses.joined(separator: ", ")):") { return }
            Console.note("downpour topology: nothing was changed")
            throw Exit.failed
        }

        /// The cluster once it knows every node of the topology, or as it is after `joinTimeout`.
        /// A node is ready a moment before the others have learned of it.
        private func joinedCluster(_ topology: Topology) async throws -> RunningCluster {
            let deadline = ContinuousClock.now + .seconds(joinTimeout)
            var isAnnounced = false
            while true {
                let cluster = try await RunningCluster(options.client, withPools: true)
                let awaited = cluster.awaited(of: topology)
                if awaited.isEmpty || ContinuousClock.now >= deadline { return cluster }
                if !isAnnounced {
                    let names = awaited.joined(separator: ", ")
                    Console.note("waiting up to \(joinTimeout) s for \(names) to join")
                    isAnnounced = true
                }
                try await Task.sleep(for: .milliseconds(100))
            }
        }

        /// Shows progress until all shards are where they should be.
        private func follow(_ decided: RunningCluster) async throws -> RunningCluster {
            var shown = ""
            var explainAt = ContinuousClock.now
            while true {
                let now = try await RunningCluster(options.client)
                if now.progress != shown {
                    Console.note(now.progress)
                    explainAt = .now + .seconds(5)
                }
                shown = now.progress
                guard now.version == decided.version else {
                    Console.note(
                        "downpour topology: another command paused, resumed or replaced the plan")
                    throw Exit.failed
                }
                if now.state == "settled" { return now }
                if now.isPaused {
                    Console.note("downpour topology: moves are paused; run `topology resume`")
                    throw Exit.failed
                }
                if ContinuousClock.now >= explainAt {
                    for line in (try? await MoveObstacles.lines(now)) ?? [] { Console.note(line) }
                    explainAt = .now + .seconds(30)
                }
                try await Task.sleep(for: .milliseconds(200))
            }
        }
    }

    struct Status: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Show the progress of the moves.",
            discussion: "Exit code 0: all shards are where they should be; 1: not yet.")

        @Argument(help: "A topology file to compare with the applied one.")
        var file: String?
        @OptionGroup var options: AdminOptions

        func run() async throws {
            let cluster = try await RunningCluster(options.client)
            let source = try file.map(TopologyCommand.read)
            var difference: TopologyDifference?
            if let source { difference = try await TopologyDifference(from: cluster, to: source) }
            tell(cluster, options, difference)
            if let file, let source, let difference {
                Console.note(difference.text)
                let plan = try cluster.plan(to: source.topology)
                Console.note("to \(file): \(plan.copies) copies, \(plan.handOvers) hand-overs")
            }
            if cluster.state == "moving", !options.json {
                for line in (try? await MoveObstacles.lines(cluster)) ?? [] { Console.note(line) }
            }
            if cluster.state != "settled" { throw Exit.failed }
        }
    }

    struct Pause: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Start no more moves. Lost copies are still replaced.")
        @Argument(help: "The topology file (not needed).") var file: String?
        @OptionGroup var options: AdminOptions

        func run() async throws { try await act("pause", options) }
    }

    struct Resume: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Resume the moves after a pause.")
        @Argument(help: "The topology file (not needed).") var file: String?
        @OptionGroup var options: AdminOptions

        func run() async throws { try await act("resume", options) }
    }

    struct Abort: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Cancel the running apply, and move the shards back.",
            discussion: """
                The nodes that the apply has added are removed again. Stop them once `topology \
                status` exits with 0.

                Exit code 1: no apply is running. Apply the previous file instead.
                """)
        @Argument(help: "The topology file (not needed).") var file: String?
        @OptionGroup var options: AdminOptions

        func run() async throws {
            if try await RunningCluster(options.client).state == "settled" {
                Console.note(
                    "downpour topology: no move is in progress; to go back, apply the previous file"
                )
                throw Exit.failed
            }
            try await act("abort", options)
        }
    }
}

private func act(_ action: String, _ options: AdminOptions) async throws {
    let answer = try await options.client.require(AdminAPI.controlMoves.at(action))
    tell(try RunningCluster(options.client, answer), options)
}

private func tell(
    _ cluster: RunningCluster, _ options: AdminOptions, _ difference: TopologyDifference? = nil
) {
    guard options.json else { return Console.say(cluster.progress) }
    var document: [String: Any] = [
        "cluster": cluster.name, "version": cluster.version, "state": cluster.state,
        "settled": cluster.settled, "shards": cluster.map.owners.count,
        "paused": cluster.isPaused,
    ]
    document.merge(difference?.fields ?? [:]) { own, _ in own }
    let data = try? JSONSerialization.data(withJSONObject: document, options: [.sortedKeys])
    Console.say(String(decoding: data ?? Data(), as: UTF8.self))
}
