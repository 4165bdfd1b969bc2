import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Testing

@testable import CoreTestSupport

/// A domain that sends numbers to another key's shard, where they are listed as they arrive.
private struct Relay: ShardStateMachine {
    static let domain = Domain(
        id: DomainID(rawValue: 200), name: "relays", help: "",
        commands: [
            spec("relay.send", [.init("to", .id), .init("number", .number(0...1_000))]),
            spec("relay.read", []),
        ], itemLimit: 1
    ) { Relay() }

    private static func spec(_ name: String, _ more: [CommandSpec.Argument]) -> CommandSpec {
        CommandSpec(
            name, [.init("key", .id)] + more, role: .app, reply: .custom, route: .custom, help: "",
            replyHelp: "")
    }

    private struct Section: SnapshotSection {
        var bytes: [UInt8]
        var totalBytes: Int { bytes.count }

        func copy(bytes _: Int, into sink: inout ByteSink) -> Bool {
            bytes.withUnsafeBytes { sink.append($0) }
            return true
        }
    }

    private var arrived: [Int64] = []
    var status: MachineStatus { MachineStatus(items: 0) }

    mutating func execute(_ command: Command, _ step: inout ShardStep) {
        if let number = command.arguments.number("number") {
            commit(1, &step) {
                $0.put(Int64(number))
                $0.put(command.arguments.name("to"))
            }
        }
        step.reply(command.ticket, .array(arrived.map(Value.integer)))
    }

    mutating func apply(_ record: DomainRecord, _ step: inout ShardStep) -> Bool {
        var reader = FieldReader(record.bytes)
        let (number, to) = (reader.integer(), reader.text())
        if record.origin == nil { step.send(record, toShardOf: to) } else { arrived.append(number) }
        return true
    }

    func beginSnapshot() -> (any SnapshotSection)? {
        var fields = FieldWriter()
        for number in arrived { fields.put(number) }
        return arrived.isEmpty ? nil : Section(bytes: fields.bytes)
    }

    mutating func load(_ reader: inout FieldReader) -> Bool {
        while reader.hasMore { arrived.append(reader.integer()) }
        return true
    }

    mutating func tick(_ step: inout ShardStep) {}
    mutating func roleChanged(to role: ShardRole, _ step: inout ShardStep) {}
}

@Suite("Envelopes")
struct OutboxTests {
    @Test(
        "records reach the other shard once and in order, through loss, copies and restarts",
        arguments: 1...UInt64(4), [false, true])
    func exactlyOnce(seed: UInt64, isBusy: Bool) throws {
        let core = DomainCore(shards: 4, domains: [Relay.domain])
        core.isBusy = isBusy
        func deliver(_ messages: [ShardMessage]) { core.step { $0.frames = messages } }
        for number in 0..<UInt64(60) {
            _ = try core.ask("relay.send from to\(seed) \(number)")
            let messages = core.messages
            core.messages = []
            switch Hash64.keyed(number, salt: seed) % 7 {
            case 0: break
            case 1: deliver(messages + messages)
            case 2: core.messages = messages.reversed()
            case 3: try core.restart(fromSnapshots: number % 2 == 0)
            case 4: core.pass(ms: 600)
            default: deliver(messages)
            }
        }
        for _ in 0..<4 {
            core.pass(ms: 600)
            let messages = core.messages
            core.messages = []
            deliver(messages)
        }
        #expect(try core.ask("relay.read to\(seed)").parts == (0..<60).map(Value.integer))
        core.messages = []
        core.pass(ms: 2_000)
        #expect(core.messages.isEmpty, "everything is acknowledged")
    }

    @Test("later records arrive after either shard has lost its log", arguments: [true, false])
    func afterLoss(senderLoses: Bool) throws {
        let core = DomainCore(shards: 64, domains: [Relay.domain])
        func send(_ number: Int) throws {
            _ = try core.ask("relay.send from to \(number)")
            for _ in 0..<4 {
                let messages = core.messages
                core.messages = []
                core.step { $0.frames = messages }
            }
        }
        for number in 0..<3 { try send(number) }
        let sender = core.journal[0].header.shard
        try #require(core.journal.contains { $0.header.shard != sender })
        core.journal.removeAll { ($0.header.shard == sender) == senderLoses }
        try core.restart(fromSnapshots: false)
        try send(3)
        #expect(try core.ask("relay.read to").parts.last == .integer(3))
    }

    @Test("after a reported loss, no new record is swallowed and no old one is repeated")
    func afterReportedLoss() throws {
        let core = DomainCore(shards: 64, domains: [Relay.domain])
        for number in 0..<3 { _ = try core.settled("relay.send from to \(number)") }
        let (whole, sender) = (core.journal, core.journal[0].header.shard)
        for count in 0...whole.count {
            core.journal = whole
            try core.lose([sender], after: count)
            // These are queued before the receiver has said anything.
            for number in 3..<7 { _ = try core.ask("relay.send from to \(number)") }
            try core.restart(fromSnapshots: count % 2 == 0)
            core.settle()
            #expect(try core.ask("relay.read to").parts == (0..<7).map(Value.integer), "\(count)")
        }
    }

    @Test(
        "records that one loss has held back arrive once, wherever a second loss cuts the log",
        arguments: [true, false], [true, false])
    func afterTwoLosses(haveArrived: Bool, fromSnapshots: Bool) throws {
        let core = DomainCore(shards: 64, domains: [Relay.domain])
        func send(_ numbers: Range<Int>) throws {
            for number in numbers { _ = try core.ask("relay.send from to \(number)") }
        }
        try send(0..<2)
        let (early, sender) = (core.journal.count, core.journal[0].header.shard)
        // The receiver also has the numbers of an earlier loss, which the sender then forgets.
        try core.lose([sender], after: early)
        try send(2..<3)
        core.settle()
        try core.lose([sender], after: early)
        try send(3..<5)
        let held = core.journal.count
        if haveArrived { core.settle() }
        try send(5..<7)
        if haveArrived { core.settle() }
        let whole = core.journal
        for count in (haveArrived ? held : whole.count)...whole.count {
            core.journal = whole
            try core.lose([sender], after: count)
            try send(7..<9)
            try core.restart(fromSnapshots: fromSnapshots)
            core.settle()
            #expect(try core.ask("relay.read to").parts == (0..<9).map(Value.integer), "\(count)")
        }
    }

    @Test("numbers from a clock that was ahead swallow no held record")
    func afterWrongClock() throws {
        let core = DomainCore(shards: 64, domains: [Relay.domain])
        _ = try core.settled("relay.send from to 0")
        let (early, sender) = (core.journal.count, core.journal[0].header.shard)
        core.now.wallMs += 3_600_000
        try core.lose([sender], after: early)
        _ = try core.settled("relay.send from to 1")
        core.now.wallMs -= 3_600_000
        try core.lose([sender], after: early)
        _ = try core.ask("relay.send from to 2")
        try core.lose([sender], after: core.journal.count)
        core.settle()
        #expect(try core.ask("relay.read to").parts == (0..<3).map(Value.integer))
    }

    @Test("a loss under a slow clock drops no record that is held over a crash")
    func afterSlowClock() throws {
        let core = DomainCore(shards: 64, domains: [Relay.domain])
        _ = try core.settled("relay.send from to 0")
        let (early, sender) = (core.journal.count, core.journal[0].header.shard)
        try core.lose([sender], after: early)
        _ = try core.settled("relay.send from to 1")
        core.now.wallMs -= 3_600_000
        try core.lose([sender], after: early)
        _ = try core.ask("relay.send from to 2")
        core.now.wallMs += 3_600_000
        try core.lose([sender], after: core.journal.count)
        core.settle()
        #expect(try core.ask("relay.read to").parts == (0..<3).map(Value.integer))
    }

    @Test("a further loss is in the log before any new record")
    func recordedAtOnce() throws {
        let core = DomainCore(shards: 64, domains: [Relay.domain])
        _ = try core.settled("relay.send from to 0")
        let sender = core.journal[0].header.shard
        try core.lose([sender], after: core.journal.count)
        try core.lose([sender], after: core.journal.count)
        let names = core.progress.filter { $0.kind == .lost }
        #expect(Set(names.map(\.number)).subtracting([0]).count == 2)
    }

    @Test("after an undetected loss, the receiver does not drop a held record as a duplicate")
    func unnoticedSecondLoss() throws {
        let core = DomainCore(shards: 64, domains: [Relay.domain])
        _ = try core.settled("relay.send from to 0")
        let sender = core.journal[0].header.shard
        try core.lose([sender], after: core.journal.count)
        let copied = core.journal.count
        _ = try core.settled("relay.send from to 1")
        core.journal =
            core.journal[..<copied] + core.journal[copied...].filter { $0.header.shard != sender }
        try core.restart(fromSnapshots: false)
        _ = try core.settled("relay.send from to 2")
        #expect(try core.ask("relay.read to").parts == (0..<3).map(Value.integer))
    }

    @Test("after an undetected loss, a record whose acknowledgement was only heard is not repeated")
    func unnoticedLossOfHeard() throws {
        let core = DomainCore(shards: 64, domains: [Relay.domain])
        core.isBusy = true
        for number in 0..<2 { _ = try core.settled("relay.send from to \(number)") }
        try #require(core.progress.map(\.number) == [1])
        let (copied, sender) = (core.journal.count, core.journal[0].header.shard)
        for number in 2..<4 { _ = try core.settled("relay.send from to \(number)") }
        core.journal =
            core.journal[..<copied] + core.journal[copied...].filter { $0.header.shard != sender }
        try core.restart(fromSnapshots: false)
        _ = try core.settled("relay.send from to 4")
        #expect(try core.ask("relay.read to").parts == (0..<5).map(Value.integer))
    }

    @Test("a busy core keeps no more than 1,024 heard records of a shard")
    func heardLimit() throws {
        let core = DomainCore(shards: 64, domains: [Relay.domain])
        core.isBusy = true
        _ = try core.settled("relay.send from to 0")
        for _ in 1..<1_023 { _ = try core.ask("relay.send from to 1") }
        _ = try core.settled("relay.send from to 2")
        #expect(core.progress.map(\.number) == [1])
        _ = try core.settled("relay.send from to 3")
        #expect(core.progress.map(\.number) == [1, 1_025])
    }

    @Test(
        "whatever its sender loses, under any clock, each surviving record arrives once",
        arguments: 1...UInt64(300))
    func manyLosses(seed: UInt64) throws {
        let core = DomainCore(shards: 8, domains: [Relay.domain])
        core.isBusy = seed > 200
        _ = try core.settled("relay.send from to 0")
        let sender = core.journal[0].header.shard
        try #require(core.journal.contains { $0.header.shard != sender })
        for number in 1..<UInt64(70) {
            let dice = Hash64.keyed(number, salt: seed)
            switch dice % 12 {
            case 0, 1:
                core.now.wallMs += Int64(dice >> 8 % 20_000) - 10_000
                try core.lose([sender], after: max(0, core.journal.count - Int(dice >> 32 % 16)))
            case 2: try core.restart(fromSnapshots: true)
            case 3...6: _ = try core.ask("relay.send from to \(number)")
            default:
                let messages = core.messages
                core.messages = []
                core.step { $0.frames = messages }
            }
        }
        core.pass(ms: 600)
        core.settle()
        func numbers(haveArrived: Bool) -> [Int64] {
            core.records.filter {
                $0.domain == Relay.domain.id && ($0.origin != nil) == haveArrived
            }
            .map {
                var reader = FieldReader($0.bytes)
                return reader.integer()
            }
        }
        let arrived = numbers(haveArrived: true)
        #expect(arrived == Set(arrived).sorted())
        #expect(Set(numbers(haveArrived: false)).isSubset(of: arrived))
    }

    @Test("a log may lack a record's origin, as the stores of 0.3.0 do, but may not repeat one")
    func missingOrigin() throws {
        let core = DomainCore(shards: 4, domains: [Relay.domain])
        for number in 1...3 { _ = try core.ask("relay.send from to \(number)") }
        core.settle()
        func change(_ number: UInt64, _ edit: (inout DomainRecord) -> Void) {
            for index in core.journal.indices {
                guard case .record(var record) = core.journal[index].entry,
                    record.origin?.number == number
                else { continue }
                edit(&record)
                core.journal[index].entry = .record(record)
            }
        }
        change(2) { $0.origin = nil }
        try core.restart(fromSnapshots: false)
        #expect(try core.ask("relay.read to").parts == [1, 3].map(Value.integer))
        change(3) { $0.origin?.number = 1 }
        #expect(throws: ReplayError.self) { try core.restart(fromSnapshots: false) }
    }

    @Test("the state of an unknown domain stops a restart")
    func unknownDomain() throws {
        let core = DomainCore()
        _ = try core.ask("lock.acquire l a 1000")
        let other = DomainCore(domains: [Relay.domain])
        let (header, entry) = core.journal[0]
        #expect(throws: ReplayError.self) { try other.node.replay(entry, header) }
        var sink = ByteSink()
        core.node.writeSnapshot(0, into: &sink)
        let bytes = Array(sink.bytes)
        #expect(bytes[0] == SnapshotVersion.newest)
        #expect(throws: SnapshotError.self) {
            try bytes.withUnsafeBytes { try other.node.loadSnapshot(0, $0) }
        }
    }
}
