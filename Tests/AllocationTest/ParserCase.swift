import CAllocationCounter
import EdgeTypes
import EdgeWire
import Pools

/// The fewest allocations in one of 64 windows of parsing 32 reservations and 32 payments.
func leastOfParsing() -> UInt64 {
    let lines = ["STOCK.RESERVE sale 42 1 tap-1", "ORDER.PAY 1001z00000000 payment-1 100"]
    return lines.map(leastOfParsing).reduce(0, +)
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
