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
        let (wanted, differences) = try adjusted(written)
        for line in differences { Console.note(line) }
        let leadInNs = ShowRun.leadInNs(of: wanted)
        let show = try show(of: wanted.delayed(byNs: leadInNs))
        let tokens = try LoadTokens(try tokenKeys(), tag: ShowPool.tag)
        let control = try LoadDriver(connectingTo: show.target, count: show.target.resp.count)
        let run = try ShowRun(show, control: control, tokens: tokens)
        let before = try locality()
        try run.open()
        Console.note("\(run.viewers.count) viewers are coming to the room \(show.room) …")
        run.play(leadInNs: leadInNs)
        if show.failure == nil { Console.note("the show has ended; checking the books …") }
        run.close()
        if let failure = show.failure { throw failure }
        var after: DemoLocality?
        do { after = try locality() } catch { Console.note("downpour load: \(error)") }
        let report = ShowReport(
            run, file: scenario, differences: differences, locality: after?.since(before))
        Console.say(json ? try Figures.json(report) : report.text)
        if run.isUnreachable {
            throw LoadFailure(
                description: "the cluster stopped replying, so its totals were not checked, "
                    + "and the room and the pools \(show.prefix)… are still open")
        }
        guard report.holds else { throw Exit.failed }
    }

    /// The show as it can be played here, and sentences on how that differs from its file.
    private func adjusted(_ written: ShowScenario) throws -> (ShowScenario, differences: [String]) {
        guard !compare, connections == nil else {
            throw ValidationError("--compare and --connections need a scenario without a show")
        }
        // A phone has a WebSocket, and at times an HTTP connection.
        let most = max(
            1, min(Self.mostWebSockets, (Int(clamping: downpour_raise_file_limit()) - 101) / 2))
        let limit =
            "one generator plays at most \(Figures.grouped(Int64(most))) viewers"
            + (most < Self.mostWebSockets ? " under this limit on open files" : "")
        guard users ?? 1 <= most else { throw ValidationError("--viewers: \(limit)") }
        var wanted = written.scaled(toViewers: users.map { Int($0) } ?? min(written.viewers, most))
        wanted.seed = seed ?? wanted.seed
        var differences: [String] = []
        if users == nil, written.viewers > most {
            differences.append(
                "The show is scaled down from \(Figures.grouped(Int64(written.viewers))) viewers: \(limit)."
            )
        }
        if !playMoney, wanted.movesMoney {
            wanted = wanted.withoutMoney
            differences.append(
                "The show has no gifts, funding or payments, since their money would stay in the "
                    + "books. On a test cluster, add --play-money.")
        }
        return (wanted, differences)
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
