import CLIShared
import EdgeTypes
import Foundation
import ScenarioFiles

/// The operator's side of a show: prepares the room, the money and the pools, lets the viewers in, and
/// reads the cluster's books afterwards.
final class ShowRun {
    let show: Show
    let viewers: [ShowViewer]
    /// Viewers whose balance is not what their replies add up to.
    private(set) var wrongWallets = 0
    /// True if no node replied after the show.
    private(set) var isUnreachable = false
    private let control: LoadDriver

    /// How long requests may go on after the show, and credits may take to arrive.
    private static let patienceNs: UInt64 = 30_000_000_000

    static func user(_ number: Int) -> String { "v\(number)" }

    /// The viewers who are present when a show begins arrive before it, at the 500 a second that
    /// the exported nginx accepts from one address.
    static func leadInNs(of show: ShowScenario) -> UInt64 { UInt64(show.present) * 2_000_000 }

    init(_ show: Show, control: LoadDriver, tokens: LoadTokens) throws {
        self.show = show
        self.control = control
        let routes = show.isRouted ? UserRoutes(to: show.target.http, .http, asking: control) : nil
        show.target.http = routes?.addresses ?? show.target.http
        viewers = try (0..<show.scenario.viewers).map { number in
            let user = show.prefix + Self.user(number)
            let token = try tokens.token(for: user, name: "观众\(number)")
            let phone = Phone(
                show, firstNode: number % show.target.http.count,
                ownNode: UserName(user).flatMap { routes?.node(of: $0) }, token: { token })
            return ShowViewer(number, user: user, phone: phone, of: show)
        }
    }

    private var funder: String {
        "external:" + LoadTestID.prefix + show.room.trimmingPrefix(LoadTestID.prefix)
    }

    private func commands(_ verb: String) -> [String] {
        show.pools.map { "\($0.family).\(verb) \($0.id)" }
    }

    func open() throws {
        if show.scenario.hasGifts { try fundGivers() }
        let leadMs = LoadRun.leadMs
        let startNs = LoadDriver.now() + UInt64(leadMs) * 1_000_000
        let startMs = Int64(Date().timeIntervalSince1970 * 1_000) + leadMs
        let closesMs = startMs + Int64((show.scenario.durationNs + 2 * Self.patienceNs) / 1_000_000)
        _ = try control.require(
            show.pools.map { $0.creation(startMs: startMs, closesMs: closesMs, funder: funder) })
        _ = try control.require(
            commands("WARM") + ["ROOM.OPEN \(show.room) HOST \(show.host)"])
        _ = try control.require(show.pools.map { "ROOM.ATTACH \(show.room) \($0.family) \($0.id)" })
        Thread.sleep(forTimeInterval: Double(startNs - min(startNs, LoadDriver.now())) / 1e9)
    }

    private func fundGivers() throws {
        var commands = ["GIFT.SET \(Show.gift) PRICE \(Show.giftFen)"]
        for viewer in viewers {
            guard let habit = viewer.habit(.gift) else { continue }
            let fen = Int64(show.scenario.durationNs / habit.everyNs + 1) * Show.giftFen
            viewer.expectedFen = fen
            commands.append(
                "WALLET.TRANSFER \(funder) user:\(viewer.user) \(fen) v\(viewer.number)")
        }
        _ = try control.require(commands)
        guard countWrongWallets() == 0 else {
            Console.note(
                "downpour load: the viewers' wallets do not hold their play money; "
                    + "if \(show.prefix) was used before, name another --prefix")
            throw Exit.failed
        }
    }

    func play(leadInNs: UInt64) {
        let (loop, scenario, backEnd) = (show.loop, show.scenario, ShowBackEnd(show))
        show.startNs = LoadDriver.now()
        for viewer in viewers {
            let arrivalNs =
                viewer.number < scenario.present
                ? leadInNs * UInt64(viewer.number) / UInt64(scenario.present)
                : leadInNs
                    + scenario.arrivalNs(place: Double(viewer.number) / Double(viewers.count))
            loop.at(ns: show.startNs + arrivalNs) { viewer.arrive(backEnd: backEnd) }
        }
        let lastNs = show.startNs + scenario.durationNs + Self.patienceNs
        loop.run {
            (show.isOver && show.unfinished == 0) || loop.nowNs > lastNs || show.failure != nil
        }
    }

    func close() {
        show.loop.closeAll()
        let replies = control.send(
            commands("INFO") + ["ROOM.CLOSE \(show.room)"], bounds: .init(spins: false))
        isUnreachable = replies.allSatisfy { $0 == nil }
        guard !isUnreachable else { return }
        for (pool, reply) in zip(show.pools, replies) { pool.books = reply.flatMap(LoadRun.books) }
        _ = control.send(commands("CLOSE"))
        wrongWallets = countWrongWallets()
    }

    /// A credit follows its reply, so wallets that differ are read again for a while.
    private func countWrongWallets() -> Int {
        var wrong = viewers.filter { $0.expectedFen != nil && $0.undecided == 0 }
        let lastNs = LoadDriver.now() + Self.patienceNs
        while true {
            let replies = control.send(wrong.map { "WALLET.INFO user:\($0.user)" })
            wrong = zip(wrong, replies).filter { $0.expectedFen != $1?.fields?["balance"] }.map(\.0)
            if wrong.isEmpty || LoadDriver.now() > lastNs { return wrong.count }
            Thread.sleep(forTimeInterval: 0.2)
        }
    }
}
