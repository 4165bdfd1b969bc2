import CAllocationCounter
import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// A core that gets the domains' commands as the RESP listener submits them.
private struct CommandBench: ~Copyable {
    /// The words of one command, end to end.
    struct Line {
        let command: DeclaredCommand
        let bytes: [UInt8]
        let words: [Range<Int>]
    }

    private let configuration = NodeConfiguration(shards: 4)
    private var node: EdgeNode
    private var batch = RequestBatch()
    private var effects = EffectBuffer()
    /// The second item of each reply of the last step, if it is a number.
    private(set) var numbers = PlainList<Int64>(capacity: 64)

    init() { node = EdgeNode(configuration) }

    func line(_ text: String) -> Line {
        let words = text.split(separator: " ")
        let commands = configuration.domains.flatMap(\.commands)
        guard let command = commands.first(where: { $0.spec.name == words[0] }) else {
            preconditionFailure("\(words[0]) is not a command")
        }
        var (bytes, ranges) = ([UInt8](), [Range<Int>]())
        for word in words.dropFirst() {
            ranges.append(bytes.count..<bytes.count + word.utf8.count)
            bytes += word.utf8
        }
        return Line(command: command, bytes: bytes, words: ranges)
    }

    /// Runs the lines in one step, and checks that each reply begins with `outcome`.
    ///
    /// - Returns: the allocations, from reading the words to emptying the buffers.
    mutating func run(_ lines: [Line], expecting outcome: String) -> UInt64 {
        let before = downpour_allocations()
        for line in lines { submit(line) }
        node.step(batch, now: Instant(wallMs: 1_700_000_000_000), into: &effects)
        precondition(effects.bodies.count == lines.count)
        numbers.removeAll()
        for body in effects.bodies {
            guard case .array(let items) = body, items[0] == .text(outcome) else {
                preconditionFailure("the reply is \(body), not \(outcome)")
            }
            if items.count > 1, case .integer(let number) = items[1] { numbers.append(number) }
        }
        batch.removeAll()
        effects.removeAll()
        effects.journal.removeAll()
        return downpour_allocations() - before
    }

    private mutating func submit(_ line: Line) {
        let ticket = Ticket(core: 0, generation: 0, connection: 0, position: 0)
        do throws(ArgumentError) {
            let arguments = try line.bytes.span.bytes.withUnsafeBytes {
                (bytes) throws(ArgumentError) in
                try line.command.arguments(
                    bytes, count: line.words.count, storage: batch.spareArguments.take(),
                    word: { line.words[$0] })
            }
            let (request, command) = try line.command.request(arguments, ticket)
            batch.append(request, command: command)
        } catch { preconditionFailure(error.description) }
    }
}

/// For each of the busiest commands, the fewest allocations in one of 64 batches of 32.
func leastOfCommands() -> [(name: String, count: UInt64)] {
    var bench = CommandBench()
    var least: [(name: String, count: UInt64)] = []
    func run(_ name: String, _ outcome: String, _ text: (Int) -> String) {
        let lines = (0..<32).map { bench.line(text($0)) }
        let count = bench.run(lines, expecting: outcome)
        if let index = least.firstIndex(where: { $0.name == name }) {
            least[index].count = min(least[index].count, count)
        } else {
            least.append((name, count))
        }
    }
    for round in 0..<64 {
        run("32 locks, acquired", "acquired") { "lock.acquire job:\($0) worker-1 30000 WAIT 0" }
        let tokens = (0..<32).map { bench.numbers[$0] }
        run("32 locks, busy", "busy") { "lock.acquire job:\($0) worker-2 30000" }
        run("32 locks, renewed", "renewed") { "lock.renew job:\($0) worker-1 \(tokens[$0]) 20000" }
        run("32 locks, released", "released") { "lock.release job:\($0) worker-1 \(tokens[$0])" }
        run("32 rate limits", "allowed") { "rate.take sms:\($0) 1000 60000 BURST 100" }
        run("32 transfers", "transferred") {
            "wallet.transfer external:bank user:\($0) 100 top-up-\(round)-\($0)"
        }
    }
    return least
}
