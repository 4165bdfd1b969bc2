import ArgumentParser
import CLIShared
import CLoad
import EdgeAdmin
import HTTPCalls
import ScenarioFiles

extension LoadCommand {
    enum TLSUse: String, CaseIterable, ExpressibleByArgument {
        /// A balancer ends TLS, and the nodes' RESP listeners have none.
        case phones
        case all
    }

    func play(_ written: ShowScenario) throws {
        let show = try show(of: try adjusted(written))
        let tokens = try LoadTokens(try tokenKeys(), tag: ShowPool.tag)
        let control = try LoadDriver(connectingTo: show.target, count: show.target.resp.count)
        let run = try ShowRun(show, control: control, tokens: tokens)
        let before = try locality()
        try run.open()
        Console.note("\(run.viewers.count) viewers are coming to the room \(show.room) …")
        run.play()
        if show.failure == nil { Console.note("the show has ended; checking the books …") }
        run.close()
        if let failure = show.failure { throw failure }
        var after: DemoLocality?
        do { after = try locality() } catch { Console.note("downpour load: \(error)") }
        let report = ShowReport(run, file: scenario, locality: after?.since(before))
        Console.say(json ? try Figures.json(report) : report.text)
        if run.isUnreachable {
            throw LoadFailure(
                description: "the cluster stopped replying, so its totals were not checked, "
                    + "and the room and the pools \(show.prefix)… are still open")
        }
        guard report.holds else { throw Exit.failed }
    }

    private func adjusted(_ written: ShowScenario) throws -> ShowScenario {
        guard !compare, connections == nil else {
            throw ValidationError("--compare and --connections need a scenario of kind capacity")
        }
        guard users ?? 1 <= ShowScenario.mostViewers else {
            throw ValidationError("--users: a show has at most \(ShowScenario.mostViewers) viewers")
        }
        guard playMoney || !written.movesMoney else {
            throw ValidationError(
                "the show's gifts, funded rains or payments create money that stays in the cluster's "
                    + "books; if this is a test cluster, add --play-money")
        }
        var wanted = users.map { written.scaled(toViewers: Int($0)) } ?? written
        wanted.seed = seed ?? wanted.seed
        // A phone has a WebSocket, and at times an HTTP connection.
        let files = 2 * wanted.viewers + 100
        guard files < downpour_raise_file_limit() else {
            throw ValidationError(
                "the show needs \(files) open files; raise the limit, or use --users")
        }
        return wanted
    }

    private func show(of wanted: ShowScenario) throws -> Show {
        guard tls != nil || tlsCa == nil else {
            throw ValidationError("--tls-ca needs --tls phones or --tls all")
        }
        let trust: ClientTLS?
        do {
            trust = tls == nil ? nil : try ClientTLS(authorities: tlsCa)
        } catch {
            throw ValidationError("--tls-ca: \(error)")
        }
        let names = wanted.pools.map(\.name) + [wanted.name, "host", ShowRun.user(wanted.viewers)]
        var target = LoadTarget(
            resp: try LoadTarget.addresses(respPlaces),
            http: try LoadTarget.addresses(httpPlaces, flag: "--http"),
            tls: tls == .all ? trust : nil)
        try target.trustClusterAuthority()
        target.login = try login()
        return Show(
            wanted, prefix: try checkedPrefix(of: names), target: target, phonesTLS: trust,
            isRouted: !noRoute)
    }

    /// The nodes' own counts of grabs; nil without `--admin`, and for a single node.
    private func locality() throws -> DemoLocality? {
        guard let admin else { return nil }
        let pages = try admin.split(separator: ",").map { address in
            let url = AdminClient(base: String(address)).url(AdminAPI.metrics)
            let call = HTTPCall.toNode(url, timeoutMs: 30_000)
            var reason = ""
            for _ in 0..<3 {
                do {
                    let reply = try call.perform(on: CurlHandle())
                    if reply.status == 200 { return String(decoding: reply.body, as: UTF8.self) }
                    reason = "status \(reply.status)"
                } catch {
                    reason = "\(error)"
                }
            }
            throw LoadFailure(description: "--admin: cannot read \(url): \(reason)")
        }
        return DemoLocality.sum(ofMetrics: pages)
    }
}
