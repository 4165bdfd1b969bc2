import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools
import Procedures
import Testing

@testable import CoreTestSupport

@Suite("Revocations and bans")
final class AccessTests {
    private let core = DomainCore()
    private var follower = AccessFollower()
    private var list = AccessList()

    private func poll() throws {
        let command = AccessCommand.changes.declared
        let (request, payload) = try command.request(
            CommandArguments(command.spec, named: follower.arguments), .unassigned)
        let number = core.send(request, .command(payload))
        let update = follower.take(try #require(core.answers[number]))
        list.apply(try #require(update))
    }

    private func catchUp() throws { repeat { try poll() } while follower.isBehind }

    private func verdict(_ user: String, issuedMs: UnixMs = 0) throws -> AccessList.Verdict {
        list.verdict(
            AccessKey(try #require(UserName(user))), issuedMs: issuedMs, nowMs: core.now.wallMs)
    }

    @Test("a token issued with the time in the reply works until the next revocation")
    func cutoff() throws {
        let nowMs = DomainCore.startMs
        #expect(try core.ask("user.revoke 007") == .integer(nowMs + 1))
        try catchUp()
        #expect(
            try [0, nowMs, nowMs + 1].map { try verdict("7", issuedMs: $0) } == [
                .revoked, .revoked, .allowed,
            ])
        #expect(try verdict("8") == .allowed)
        #expect(try core.ask("user.revoke 7") == .integer(nowMs + 2))
        try catchUp()
        #expect(try verdict("7", issuedMs: nowMs + 1) == .revoked)
    }

    @Test("bans outlast a restart, and end by time or by command", arguments: [false, true])
    func bans(fromSnapshots: Bool) throws {
        for line in [
            "user.ban 安安", "user.ban bo seconds 5", "user.revoke cy", "user.ban cy",
            "user.unban cy",
        ] { _ = try core.ask(line) }
        try core.restart(fromSnapshots: fromSnapshots)
        try catchUp()
        #expect(try ["安安", "bo", "cy"].map { try verdict($0) } == [.banned, .banned, .revoked])
        #expect(try verdict("cy", issuedMs: .max) == .allowed)
        core.pass(ms: 5_000)
        #expect(try verdict("bo") == .allowed)
        #expect(try core.ask("user.bans") == .array([.text("0"), .array([.text("安安")])]))
    }

    @Test("a saved copy holds until the list is loaded again, and a damaged one is rejected")
    func savedCopy() throws {
        for line in ["user.revoke ann", "user.ban bo"] { _ = try core.ask(line) }
        try catchUp()
        let bytes = list.saved
        for index in bytes.indices {
            var damaged = bytes
            damaged[index] ^= 1
            #expect(AccessList(saved: damaged) == nil)
            #expect(AccessList(saved: Array(bytes[..<index])) == nil)
        }
        list = try #require(AccessList(saved: bytes))
        follower = AccessFollower()
        #expect(try ["ann", "bo", "cy"].map { try verdict($0) } == [.revoked, .banned, .allowed])
        _ = try core.ask("user.unban bo")
        try catchUp()
        #expect(try ["ann", "bo"].map { try verdict($0) } == [.revoked, .allowed])
    }

    @Test("tokens spend on a current copy, and on a stale one only where the operator allows it")
    func spending() {
        func allowed(_ standing: AccessStanding, ageMs: Int64, isEmpty: Bool = false) -> [Bool] {
            [(false, false), (true, false), (true, true)].map { isRegional, isStrict in
                standing.aged(ms: ageMs).allowsSpending(
                    isRegional: isRegional, isEmpty: isEmpty, isStrict: isStrict)
            }
        }
        #expect(allowed(.current, ageMs: 9_999) == [true, true, true])
        #expect(allowed(.current, ageMs: 10_000) == [false, true, false])
        #expect(allowed(.current, ageMs: 10_000, isEmpty: true) == [true, true, false])
        for standing in [AccessStanding.missing, .saved] {
            #expect(allowed(standing, ageMs: 10_000) == [false, false, false])
        }
    }

    @Test("a long list finds exactly its users, also from its saved copy")
    func longList() throws {
        for user in 1...5_000 { _ = try core.ask("user.revoke \(2 * user)") }
        try catchUp()
        for copy in [list, try #require(AccessList(saved: list.saved))] {
            let revoked = (1...20_000).filter {
                copy.verdict(AccessKey(number: UserID($0)), issuedMs: 0, nowMs: 0) == .revoked
            }
            #expect(revoked == (1...5_000).map { 2 * $0 })
        }
    }

    @Test("a copy that was away learns of dropped rows, and gets new bans while it reloads")
    func reload() throws {
        for user in 1...1_200 { _ = try core.ask("user.revoke \(user)") }
        for line in ["user.ban ann", "user.revoke bo seconds 60"] { _ = try core.ask(line) }
        try catchUp()
        _ = try core.ask("user.unban ann")
        core.pass(ms: 2 * 86_400_000, strideMs: 3_600_000)
        try poll()
        _ = try core.ask("user.ban cy")
        try poll()
        #expect(follower.isBehind)
        #expect(try ["cy", "1200"].map { try verdict($0) } == [.banned, .revoked])
        try catchUp()
        #expect(
            try ["ann", "bo", "cy", "1200"].map { try verdict($0) } == [
                .allowed, .allowed, .banned, .revoked,
            ])
    }

    @Test(
        "a restricted pool asks the listener, also after a restart",
        arguments: [PoolKind.equal, .stock], [false, true])
    func eligibility(kind: PoolKind, fromSnapshots: Bool) throws {
        var pool = PoolDefinition(
            name: "p", kind: kind, units: 5, amountFen: 50, minFen: 0, maxFen: 0, holdMs: 60_000,
            slices: 1, regions: [],
            seed: .zero, seedWasGiven: true, commitment: .zero, durability: .journal,
            initial: PoolTerms())
        pool.eligibility = Eligibility(tag: "会员", room: "show")
        var request = Request(
            ticket: .unassigned, operation: .poolCreate, family: kind.family,
            pool: .of(kind.family, "p"))
        _ = core.send(request, .definition(pool, actor: "test"))
        try core.restart(fromSnapshots: fromSnapshots)
        request.operation = kind == .stock ? .reserve : .grab
        (request.ownOnly, request.quantity, request.requestHash) = (true, 1, 9)
        func outcome(tag: String, room: String) throws -> Outcome? {
            let first = core.send(request, UserText("ann").map { .user($0, nil) })
            guard let check = core.replies[first].flatMap({ EligibilityCheck($0, .unassigned) })
            else { return nil }
            let again = check.decide(hasTag: { $0 == tag }, isSubscribed: { $0 == room })
            let second = core.send(again.request, again.payload)
            switch core.answers[second] {
            case .grab(let outcome, _, _, _), .reserve(let outcome, _, _): return outcome
            default: return nil
            }
        }
        #expect(try outcome(tag: "会员", room: "other") == .denied)
        #expect(try outcome(tag: "new", room: "show") == .denied)
        #expect(try outcome(tag: "会员", room: "show") == (kind == .stock ? .reserved : .granted))
        #expect(try outcome(tag: "", room: "") == .repeat)
    }
}
