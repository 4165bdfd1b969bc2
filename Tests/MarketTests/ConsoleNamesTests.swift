import Testing

@testable import Market

@Suite struct ConsoleNamesTests {
    private let names = ConsoleNames()

    private func sent(at now: ContinuousClock.Instant = .now) async throws -> [ConsoleNames.Batch] {
        var batches: [ConsoleNames.Batch] = []
        while try await names.flush(now: now, { batches.append($0) }) {}
        return batches
    }

    @Test("goods go first, as one line that keeps the variant of a long title")
    func order() async throws {
        names.add("安\n安", for: .buyer(7))
        names.add(String(repeating: "茶", count: 120), detail: "M", for: .sku("s"))
        let title = String(repeating: "茶", count: 60) + " · M"
        let batches = try await sent()
        #expect(batches.map(\.stock) == [["s": title], [:]])
        #expect(batches.map(\.users) == [[:], ["7": "安安"]])
    }

    @Test("names wait through a failure, but not until their user may have been erased")
    func failure() async throws {
        names.add("Ann", for: .buyer(7))
        await #expect(throws: Unavailable.self) {
            try await names.flush { _ in throw Unavailable("the edge", "it is down") }
        }
        #expect(names.count == 1)
        #expect(try await sent(at: .now + .seconds(Tokens.lifetimeSeconds)).isEmpty)
        #expect(names.count == 0)
    }

    @Test("a full queue drops further buyers, and still takes goods")
    func limit() {
        for id in 0...ConsoleNames.limit { names.add("A", for: .buyer(Int64(id))) }
        names.add("Tea", for: .sku("s"))
        #expect(names.count == ConsoleNames.limit + 1)
    }
}
