import Rollout
import Testing

/// An operator's edit, and what it may cost.
enum Job: CaseIterable {
    case firstInstall, grow, shrink, replaceLiveHost, replaceDeadHost, replaceDeadNode
    case replaceAllHosts, setting, zone, secret, upgrade, finishUpgrade, rotate, everything
    case restore, restoreOntoFewer

    var site: Site {
        var site = self == .firstInstall ? Site() : Site.running
        switch self {
        case .firstInstall: break
        case .grow: site.topology.merge(["n4": "h4", "n5": "h5"]) { $1 }
        case .shrink: site.topology["n3"] = nil
        case .replaceLiveHost: site.topology["n2"] = "h4"
        case .replaceDeadHost:
            site.crash("h2")
            site.topology["n2"] = "h4"
        case .replaceDeadNode:
            site.crash("h2")
            (site.topology["n2"], site.topology["n4"]) = (nil, "h4")
        case .replaceAllHosts: site.topology = ["n1": "h4", "n2": "h5", "n3": "h6"]
        case .setting: site.secrets["DOWNPOUR_DRAIN"] = "20s"
        case .zone: site.zones["n2"] = "b"
        case .secret: site.secrets["DOWNPOUR_ADMIN_TOKEN"] = "chosen"
        case .upgrade: for host in site.hosts.keys { site.hosts[host]?.release = 27 }
        case .finishUpgrade:
            site = Job.upgrade.site
            site.install()
            site.mayFinish = true
        case .rotate: site.rotation = Rotation.secrets.stages(hasNextAuthority: false)
        case .everything:
            site = Job.upgrade.site
            site.topology = ["n1": "h1", "n2": "h5", "n4": "h4"]
            site.secrets["DOWNPOUR_DRAIN"] = "20s"
            site.rotation = Rotation.clusterKey.stages(hasNextAuthority: false)
        case .restore, .restoreOntoFewer:
            for host in site.topology.values { site.crash(host) }
            site.topology = ["n1": "h4", "n2": "h5"]
            if self == .restore { site.topology["n3"] = "h6" }
            site.restore = Restore(nodes: ["n1", "n2", "n3"], hasStore: false)
        }
        site.stops = []
        return site
    }

    var stops: [String] {
        switch self {
        case .firstInstall, .grow, .replaceDeadHost, .replaceDeadNode, .secret, .rotate, .restore,
            .restoreOntoFewer:
            []
        case .shrink: ["n3"]
        case .replaceLiveHost, .zone: ["n2"]
        case .replaceAllHosts, .setting, .upgrade, .finishUpgrade: ["n1", "n2", "n3"]
        case .everything: ["n2", "n3", "n1"]
        }
    }
}

@Suite("The planner of rollouts")
struct PlannerTests {
    private func expectDone(_ site: Site, _ job: Job, _ comment: Comment) {
        #expect(site.harms == [], comment)
        #expect(site.stops == job.stops, comment)
        #expect(site.serving == site.topology && site.applied == site.topology, comment)
        #expect(site.nginxList == site.topology, comment)
        #expect(site.protocolVersion == (job == .finishUpgrade ? 27 : 26), comment)
        for (node, host) in site.topology {
            #expect(site.hosts[host]?.process?.files == site.wantedFiles(of: node), comment)
            #expect(site.hosts[host]?.process?.release == site.hosts[host]?.release, comment)
        }
        if job == .rotate || job == .everything {
            #expect(site.secrets["DOWNPOUR_CLUSTER_KEY"] == "new", comment)
        }
    }

    @Test("a job ends the same wherever it is killed, and does no harm", arguments: Job.allCases)
    func killed(_ job: Job) {
        let start = job.site
        for effects in 0... {
            var site = start
            let isKilled = site.install(killedAfter: effects) == nil
            var later = site
            #expect(site.install() == .done)
            expectDone(site, job, "killed after \(effects) effects")
            for _ in 0..<20 { later.tick() }
            #expect(later.install() == .done)
            expectDone(later, job, "killed after \(effects) effects, and run again much later")
            guard isKilled else { return #expect(effects > 0) }
        }
    }

    @Test("the plan that is shown has the steps that are taken", arguments: Job.allCases)
    func forecast(_ job: Job) {
        var site = job.site
        let plan = site.situation.forecast
        var taken: [Step] = []
        site.install { taken.append($0) }
        #expect(plan.halt == nil)
        // It may foresee a reload or new lists that turn out to be needless.
        var rest = plan.steps[...]
        for step in taken {
            rest = rest.drop { $0 != step }
            #expect(rest.popFirst() == step, "\(taken) are not among \(plan.steps)")
        }
        #expect(site.situation.forecast.steps == [])
    }

    @Test("a host that falls silent at any step ends the run", arguments: Job.allCases)
    func silent(_ job: Job) throws {
        let start = job.site
        let host = try #require(start.topology["n1"])
        for effects in 0... {
            var site = start
            let isKilled = site.install(killedAfter: effects) == nil
            site.hosts[host]?.replies = false
            #expect(site.situation.next == .halt(.silent(hosts: [host])))
            if !isKilled { return }
        }
    }

    @Test("a balancer or a leaving host that is silent ends it too")
    func otherSilentHosts() {
        var situation = Job.setting.site.situation
        situation.balancers[0].replies = false
        #expect(situation.next == .halt(.silent(hosts: ["nginx"])))
        var site = Job.replaceLiveHost.site
        site.hosts["h2"]?.replies = false
        #expect(site.install() == .halt(.silent(hosts: ["h2"])))
        #expect(site.harms == [] && site.serving["n2"] == "h2")
    }

    @Test("only a problem that endangers data keeps nodes from restarting")
    func verdict() {
        let critical = ClusterState.Problem(kind: "later", isCritical: true, subjects: [], text: "")
        let cases: [(ClusterState.Problem, stops: [String])] = [
            (critical, []), (.warning("store_down", ["n1"]), []),
            (.warning("node_unfit", ["n1", "n2"]), []), (.warning("node_unfit", ["n2"]), ["n2"]),
            (.warning("certificate_ending", ["n1"]), ["n1", "n2", "n3"]),
        ]
        for (problem, stops) in cases {
            var site = Job.setting.site
            site.otherProblems = [problem]
            let end = site.install()
            #expect(site.stops == stops)
            #expect(end == (stops.count == 3 ? .done : .wait(.verdict([problem]))))
        }
    }

    @Test("a new secret reaches an unhealthy cluster, but an upgrade is not finished there")
    func unhealthy() {
        let problem = ClusterState.Problem.warning("store_down")
        for job in [Job.secret, .finishUpgrade] {
            var site = job.site
            site.otherProblems = [problem]
            #expect(site.install() == .wait(.health([problem])))
            #expect(site.hosts["h3"]?.process?.files == site.wantedFiles(of: "n3"))
            #expect(site.protocolVersion == 26)
        }
    }

    @Test("a node that most others miss restarts with its new settings, but a majority does not")
    func outcast() {
        var site = Job.setting.site
        site.install(killedAfter: 3)
        var situation = site.situation
        situation.cluster?.problems = [.warning("node_down"), .warning("shards_short")]
        situation.cluster?.running = ["n1", "n2"]
        #expect(situation.next == .take(.restart("n3")))
        situation.cluster?.running = ["n1"]
        #expect(situation.next == .wait(.joining(["n2", "n3"])))
    }

    @Test("no node starts while the cluster, which may have it elsewhere, cannot be asked")
    func unseenCluster() {
        var site = Job.replaceLiveHost.site
        site.install(killedAfter: 1)
        var situation = site.situation
        situation.cluster = nil
        situation.machines.removeAll { !$0.isWanted }
        #expect(situation.next == .wait(.reply))
    }

    @Test("the only copies stay where they are, and a restore overwrites nothing")
    func halts() {
        var single = Job.replaceLiveHost.site
        single.replicas = 1
        #expect(single.situation.forecast.halt == .onlyCopies(node: "n2"))
        var used = Job.restore.site
        used.hosts["h5"]?.data = .other
        #expect(used.install() == .halt(.notEmpty(["n2"])) && used.restore?.hasStore == false)
        var renamed = Job.replaceLiveHost.site.situation
        renamed.machines[1].occupant = "n3"
        #expect(renamed.forecast.steps == [])
        #expect(renamed.next == .halt(.occupied(node: "n2", by: "n3")))
        var paused = Site.running.situation
        paused.cluster?.moves = .paused
        #expect(paused.next == .halt(.movesPaused))
    }

    @Test("the model notices a cluster key that is replaced in one stage")
    func oracle() {
        var site = Site.running
        site.rotation = [.dropClusterKey]
        site.install()
        #expect(site.harms.contains("a node cannot read another's traffic"))
    }
}
