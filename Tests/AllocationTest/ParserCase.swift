import CAllocationCounter
import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools

/// The fewest allocations in one of 64 windows of parsing 32 reservations and 32 payments.
func leastOfParsing() -> UInt64 {
    let lines = ["STOCK.RESERVE sale 42 1 tap-1", "ORDER.PAY 1001z00000000 payment-1 100"]
    return lines.map(leastOfParsing).reduce(0, +)
}

/// The same for a back end's grabs in a rain with `REQUIRE`, from their words to their replies.
func leastOfTaggedGrabs(_ bench: inout Bench) -> UInt64 {
    var arguments = RESPArguments()
    let input = Array("RAIN.GRAB fans 0 tap-1 TAGS new,fan\r\n".utf8)
    _ = RESPDecoder().decode(input.span.bytes, from: 0, into: &arguments)
    let words = arguments.inlineBytes
    let granted = Int(Outcome.granted.rawValue)
    let before = bench.node.counters.grabs[granted]
    let count = least(&bench) { bench, number in
        for index in 0..<32 {
            let isTaken = RESPRequests.taggedGrab(
                words.span.bytes, arguments, ticket: bench.ticket, into: &bench.batch)
            precondition(isTaken)
            bench.batch.requests[index].user = UInt64(32 * number + index)
        }
        bench.step()
    }
    precondition(bench.node.counters.grabs[granted] - before == 64 * 8 * 32)
    return count
}

private func leastOfParsing(_ line: String) -> UInt64 {
    var arguments = RESPArguments()
    let input = Array((line + "\r\n").utf8)
    _ = RESPDecoder().decode(input.span.bytes, from: 0, into: &arguments)
    let words = arguments.inlineBytes
    let ticket = Ticket(core: 0, generation: 0, connection: 0, position: 0)
    var least = UInt64.max
    for _ in 0..<64 {
        let before = downpour_allocations()
        for _ in 0..<32 {
            let parsed = PoolCommand.named(words.span.bytes, arguments)?
                .parse(words.span.bytes, arguments, ticket: ticket, actor: "test")
            switch parsed {
            case .request, .payload: break
            case .create, .refused, nil: preconditionFailure("\(line) is not a valid request")
            }
        }
        least = min(least, downpour_allocations() - before)
    }
    return least
}
