import EdgeCore
import EdgeMachine
import EdgeTypes
import Testing
import Wallets

@testable import CoreTestSupport

@Suite("Daily limits and approvals")
struct WalletStaffTests {
    private let core = DomainCore(shards: 2, domains: Domain.all(hasStore: true))

    /// The request's state, or the error.
    private func state(_ line: String) throws -> String {
        let words = try core.run("staff." + line)
        return words.first == "over" || words.count == 1 ? words[0] : words[1]
    }

    private func claim(_ id: String, _ fen: Fen, by person: String = "fay", _ more: String = "")
        throws -> String
    {
        try state("claim \(id) \(person) wallet.transfer \(fen) 100 \(more)")
    }

    @Test(
        "a limit holds through restarts, for each person and for a day", arguments: [false, true])
    func limit(fromSnapshots: Bool) throws {
        #expect(try claim("a", 60) == "counted")
        try core.restart(fromSnapshots: fromSnapshots)
        #expect(
            try [claim("a", 60), claim("b", 41), claim("b", 40)] == ["counted", "over", "counted"])
        #expect(try claim("c", 100, by: "wei") == "counted")
        core.pass(ms: 23 * 3_600_000, strideMs: 3_600_000)
        #expect(try claim("d", 1) == "over")
        core.pass(ms: 3_600_000, strideMs: 3_600_000)
        #expect(try claim("d", 100) == "counted")
    }

    @Test("approved terms and the values of prizes outlast a restart", arguments: [false, true])
    func boundTerms(fromSnapshots: Bool) throws {
        let opensMs = DomainCore.startMs + 3_600_000
        func bound(_ line: String) throws -> Bool {
            try core.run("staff.bind " + line).contains("\(opensMs)")
        }
        #expect(try bound("r 100 \(opensMs) 1"))
        _ = try core.run("staff.value phone wei fen 999")
        try core.restart(fromSnapshots: fromSnapshots)
        #expect(try bound("r 100 5 1") && !bound("r 101 5 1"))
        _ = try core.run("staff.unbind r")
        #expect(try bound("r 100 \(opensMs) 1"))
        core.pass(ms: 24 * 3_600_000, strideMs: 3_600_000)
        #expect(try bound("r 100 5 1"))
        core.pass(ms: 2 * 3_600_000, strideMs: 3_600_000)
        #expect(try !bound("r 100 5 1"))
        #expect(try core.run("staff.prizes").joined().contains("999"))
        _ = try core.run("staff.value phone wei")
        #expect(try !core.run("staff.prizes").joined().contains("999"))
    }

    @Test("an approval lapses early for a request that says so")
    func lapsing() throws {
        #expect(try claim("a", 500, "reason why call c") == "waiting")
        _ = try core.run("staff.decide a wei approve seen")
        core.pass(ms: 4 * 3_600_000, strideMs: 3_600_000)
        #expect(try claim("a", 500, "within 10800000") == "over")
        #expect(try claim("a", 500) == "used")
    }

    @Test("a request counts until each of its copies has failed")
    func copies() throws {
        #expect(try [claim("a", 100), claim("a", 100)] == ["counted", "counted"])
        _ = try core.run("staff.release a")
        #expect(try claim("b", 1) == "over")
        _ = try core.run("staff.release a")
        #expect(try claim("b", 100) == "counted")
    }

    @Test("a lowered rain counts with its new total", arguments: [false, true])
    func loweredRain(fromSnapshots: Bool) throws {
        func usedFen(_ person: String = "fay") throws -> String {
            try core.run("staff.list \(person)")[0]
        }
        #expect(try [claim("a", 60, "rain r"), claim("b", 10)] == ["counted", "counted"])
        #expect(try claim("c", 20, "rain r") == "counted")
        #expect(try claim("d", 5, by: "wei", "rain r") == "counted")
        #expect(try claim("e", 500, "reason urgent rain r") == "waiting")
        _ = try core.run("staff.move r r.fix 85")
        #expect(try usedFen() == "90")
        try core.restart(fromSnapshots: fromSnapshots)
        for _ in 0..<2 { _ = try core.run("staff.move r.fix r.fix.fix 6") }
        #expect(try [usedFen(), usedFen("wei")] == ["16", "5"])
        // A repeat of the creation that fails leaves the successor counted.
        #expect(try claim("a", 60, "rain r") == "counted")
        _ = try core.run("staff.release a")
        #expect(try usedFen() == "16")
    }

    @Test("a call counts again once the wallets have forgotten its request id")
    func forgottenRequest() throws {
        var settings = WalletSettings()
        settings.retentionMs = 10_000
        let core = DomainCore(shards: 2, domains: Domain.all(hasStore: true, wallets: settings))
        #expect(try core.run("staff.claim a fay x 60 100")[1] == "counted")
        core.pass(ms: 10_000)
        #expect(try core.run("staff.claim a fay x 60 100")[0] == "over")
    }

    @Test("only a second person approves, and only that request")
    func approval() throws {
        #expect(try claim("a", 500, "reason urgent") == "waiting")
        #expect(try state("decide a fay approve fine") == "-noPermission")
        #expect(try claim("a", 500) == "waiting")
        #expect(try state("decide a wei approve fine") == "approved")
        try core.restart(fromSnapshots: true)
        #expect(try [claim("a", 501), claim("a", 500, by: "lin")] == ["over", "over"])
        #expect(try [claim("a", 500), claim("b", 100)] == ["used", "counted"])
        #expect(try state("decide a wei reject late") == "-mismatch")
    }

    @Test("an amount that is not known always needs a second person")
    func unknownAmount() throws {
        #expect(try [claim("a", 0), claim("a", 0, "reason restored")] == ["over", "waiting"])
        #expect(try state("decide a wei approve fine") == "approved")
        #expect(try claim("a", 0) == "used")
    }

    @Test("a rejected request can only be made again with a new reason")
    func rejection() throws {
        _ = try claim("a", 500, "reason urgent")
        #expect(try state("decide a wei reject no") == "rejected")
        #expect(try state("decide a lin approve yes") == "-mismatch")
        #expect(
            try [claim("a", 500), claim("a", 500, "reason urgent")] == ["rejected", "rejected"])
        #expect(try claim("a", 500, "reason invoice") == "waiting")
    }
}

@Suite("Money that may go back to a provider")
struct FundSourcesTests {
    /// A posting is `fen kind peer [memo]`.
    @Test(
        "it is what came from the provider and was not spent",
        arguments: [
            ("100 top_up wx, -100 gift host, 100 rain_payout rain", 0),
            ("100 top_up wx, 30 rain_payout rain, -50 gift host", 80),
            ("100 top_up wx, -100 order shop A, 40 refund shop A", 40),
            ("100 top_up wx, -100 order shop A, 9 gift fan, -9 order shop B, 9 refund shop B", 0),
            ("100 top_up wx, -100 rain_funding rain, 70 rain_payout rain, 30 rain_return rain", 30),
            ("100 top_up wx, 100 top_up ali, -150 gift host, 500 gift fan", 0),
            ("100 top_up ali, 100 top_up wx, -100 provider_refund ali", 100),
            ("100 top_up wx, 50 gift fan, -40 reversal wx", 60),
            ("100 top_up wx, -100 capture shop, 40 capture shop", 40),
            ("100 top_up wx, -70 capture tea, -30 capture car, 90 capture platform:refunds", 90),
            ("100 top_up wx, -30 capture tea, -70 gift host, 90 transfer platform:refunds", 30),
            ("100 top_up wx, -100 capture shop, 40 transfer platform:promotions", 0),
            ("-60 gift host, 100 top_up wx", 40), ("100 opening none, -10 payout wx", 90),
        ])
    func leavable(postings: String, fen: Fen) {
        var sources = FundSources()
        for posting in postings.split(separator: ",") {
            let words = posting.split(separator: " ").map(String.init)
            let peer = words[2].contains(":") ? words[2] : "external:" + words[2]
            let row: [Projection.Cell] = [
                .text("user:1"), .text("0"), .text(peer),
                .integer(Fen(words[0]) ?? 0), .text(words[1]),
                words.count > 3 ? .text(words[3]) : .null,
            ]
            sources.add(page: [row])
        }
        #expect(sources.leavableFen(to: "external:wx") == fen)
    }
}
