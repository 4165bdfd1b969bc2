import Foundation
import StrictYAML
import Testing

@testable import ScenarioFiles

@Suite("Show files")
struct ShowFileTests {
    private static let rain = "name: r, kind: rain, opens: 5s, packets: 30, amount: 100"

    private func read(_ rest: String) throws -> ShowScenario {
        let head = "kind: show\nname: small\nviewers: 10\nduration: 20s\n"
        return try ShowFile.read(StrictYAML.read(head + rest, file: "a.yaml"))
    }

    @Test("the example spells out the default mix")
    func example() throws {
        let file = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
            .appendingPathComponent("../../simulator/scenarios/shows/evening.yaml")
        let show = try ShowFile.read(StrictYAML.read(path: file.path))
        #expect(show.mix.filter { $0.key != .stock } == ShowScenario.defaultMix)
    }

    @Test("a mix changes only the values that it names")
    func partialMix() throws {
        var expected = ShowScenario.defaultMix
        expected[.chat]?.share = 0.5
        expected[.ping] = .init(share: 1, everyNs: 3_000_000_000, untilNs: 9_000_000_000)
        #expect(try read("mix: {chat: {share: 50%}, ping: {every: 3s, until: 9s}}").mix == expected)
    }

    @Test("gifts, funded rains and the cashier each count as moving money")
    func money() throws {
        let noGifts = "mix: {gift.send: {share: 0}}\n"
        let sale = "name: s, kind: sale, opens: 1s, units: 1, price: 1"
        #expect(try read("").movesMoney)
        #expect(
            try !read(noGifts + "pools: [{\(Self.rain)}, {\(sale), payments: {share: 0}}]")
                .movesMoney)
        #expect(try read(noGifts + "pools: [{\(sale)}]").movesMoney)
        #expect(try read(noGifts + "pools: [{\(Self.rain), funded: true}]").movesMoney)
        #expect(try read(noGifts + "pools: [{\(sale), payments: {via: cashier}}]").movesMoney)
    }

    @Test("packets and money follow the number of viewers")
    func scaling() throws {
        let show = try read("pools: [{\(Self.rain)}]")
        let pools = [1, 30].map { show.scaled(toViewers: $0).pools[0] }
        #expect(pools.map(\.units) == [3, 90])
        #expect(pools.map(\.fen) == [10, 300])
    }

    @Test(
        "a mistake is named with its line",
        arguments: [
            ("join: 20s", "less than the show's duration"),
            ("mix: {likes: {share: 1}}", "unknown key likes"),
            ("mix: {ping: {share: 1}}", "every is missing"),
            ("mix: {chat: {every: 0s}}", "100ms to 6h"),
            ("mix: {chat: {from: 5s, until: 5s}}", "later than from"),
            ("mix: {stock.info: {every: 1s}}", "add a sale"),
            ("pools: [{\(rain)}, {\(rain)}]", "another pool is named r"),
            ("pools: [{\(rain), draw: 15s}]", "end before the show"),
            ("pools: [{\(rain), draw: 1500ms}]", "whole seconds"),
            ("pools: [{\(rain), draw: 2s, taps: 2}]", "remove taps"),
            ("pools: [{\(rain), payments: {}}]", "unknown key payments"),
            ("slo: {p99: 1s}", "needs pools"),
            ("slo: {doors: 1s}", "unknown objective"),
        ])
    func mistakes(text: String, reason: String) throws {
        let error = try #require(throws: StrictYAMLError.self) { try read(text) }
        #expect(error.line == 5)
        #expect(error.reason.contains(reason))
    }
}
