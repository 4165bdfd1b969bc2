import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Testing

@testable import CoreTestSupport
@testable import Wallets

@Suite("Wins that are booked where they are won")
struct WalletWinsTests {
    private static let shards = 8
    private static let winners: ClosedRange<UserID> = 15...20
    private static let funder = "merchant:funder"
    private static let escrow = "escrow:gala"
    private static let home = WalletName(escrowOf: "gala").shard(of: shards)

    /// A rain of ten packets of 60 fen in three slices. Its funder had 1,000 fen.
    private struct Show {
        let core = DomainCore(shards: shards)
        /// The journal's lengths before and after the creation.
        let funded: Int
        private(set) var created = 0

        init() throws {
            _ = try core.settled("wallet.transfer external:bank \(funder) 1000 fund")
            funded = core.journal.count
            try create()
            created = core.journal.count
        }

        func create() throws {
            #expect(
                try core.create(.equal, "gala", fen: 600, slices: 3, funder: funder) == .text("ok"))
        }

        func grab(_ users: ClosedRange<UserID> = winners) throws {
            for user in users {
                #expect(
                    try core.settled(DomainCore.request(.grab, .rain, "gala", user: user))
                        == .integer(60))
            }
            wait()
        }

        func close() {
            _ = core.send(DomainCore.request(.poolClose, .rain, "gala"))
            wait()
        }

        func wait() {
            for _ in 0..<3 {
                core.pass(ms: 600)
                core.settle()
            }
        }

        func balances(_ wallets: String...) throws -> [Fen] {
            try wallets.map { try core.money($0)[0] }
        }

        /// By user: the shard of the claim.
        var claims: [UserID: ShardID] {
            var shards: [UserID: ShardID] = [:]
            for case (let header, .claim(let claim)) in core.journal {
                shards[claim.user] = header.shard
            }
            return shards
        }

        /// By user: the shard that has posted the win.
        var postings: [UserID: ShardID] {
            var shards: [UserID: ShardID] = [:]
            for case (let header, .record(let record)) in core.journal
            where record.domain == WalletRecordType.domain {
                for row in Projection.wallets.project(record, header)?.rows ?? []
                where row.table == "postings" && row.cells?[2].text == "rain_payout" {
                    guard let user = UserID(row.key[0].text?.dropFirst("user:".count) ?? "") else {
                        continue
                    }
                    #expect(shards.updateValue(header.shard, forKey: user) == nil)
                }
            }
            return shards
        }

        /// The shard of a slice that has granted, and is neither the escrow's nor the funder's.
        func otherShard() throws -> ShardID {
            let taken = [home, WalletName.named(funder).shard(of: shards)]
            return try #require(claims.values.filter { !taken.contains($0) }.min())
        }
    }

    @Test("the shard of a claim posts its win, and the funder gets the rest")
    func booking() throws {
        let show = try Show()
        try show.grab()
        #expect(show.postings == show.claims && Set(show.claims.values).count > 1)
        #expect(try show.balances(Self.funder, Self.escrow, "user:15") == [400, 240, 60])
        try show.create()
        show.close()
        #expect(try show.balances(Self.funder, Self.escrow) == [640, 0])
        #expect(try show.core.repair() == [])
    }

    @Test("wins that follow each other share one booking")
    func pace() throws {
        let show = try Show()
        // These users have the same slice.
        for user: UserID in 11...13 {
            _ = show.core.send(DomainCore.request(.grab, .rain, "gala", user: user))
            show.core.pass(ms: 50)
        }
        show.wait()
        let bookings = show.core.records.filter { $0.type == WalletRecordType.winsBooked.rawValue }
        #expect(bookings.map { BookedWins($0)?.items.count } == [1, 2])
    }

    @Test("a rain from before the upgrade goes on booking at its escrow")
    func upgrade() throws {
        let show = try Show()
        // Releases before 0.5.0 wrote this definition.
        show.core.journal = show.core.journal.map { header, entry in
            switch entry {
            case .poolCreated(var definition, let actor):
                definition.hasLocalWins = false
                return (header, .poolCreated(definition, actor: actor))
            case .sliceOpened(var definition, let slice, let control):
                definition.hasLocalWins = false
                return (header, .sliceOpened(definition, slice: slice, control))
            default: return (header, entry)
            }
        }
        try show.core.restart(fromSnapshots: false)
        try show.grab(15...17)
        try show.create()
        try show.grab(18...20)
        show.close()
        #expect(show.postings == show.claims.mapValues { _ in Self.home })
        #expect(try show.balances(Self.funder, Self.escrow) == [640, 0])
    }

    @Test("a crash after any entry pays each win once", arguments: [false, true])
    func crashes(throughSnapshot: Bool) throws {
        let whole = try Show()
        try whole.grab()
        whole.close()
        for entries in whole.created...whole.core.journal.count {
            let show = try Show()
            show.core.journal = Array(whole.core.journal[..<entries])
            try show.core.restart(fromSnapshots: false, downMs: 60_000)
            if throughSnapshot { try show.core.restart(fromSnapshots: true) }
            show.close()
            let restFen = 1_000 - 60 * Fen(show.claims.count)
            #expect(show.postings == show.claims, "after \(entries) entries")
            #expect(
                try show.balances(Self.funder, Self.escrow) == [restFen, 0],
                "after \(entries) entries")
        }
    }

    @Test("an escrow that has lost debits keeps the winners' money until the repair")
    func lostDebits() throws {
        let show = try Show()
        try show.grab(15...17)
        try show.core.lose([Self.home], after: show.created)
        show.close()
        let wonFen = 60 * Fen(show.claims.count)
        #expect(try show.balances(Self.funder, Self.escrow) == [400, 600])
        try show.core.dismissLoss(of: Self.home)
        show.close()
        #expect(try show.balances(Self.funder, Self.escrow) == [1_000 - wonFen, wonFen])
        #expect(try show.core.repair().contains(.missingDebit))
        #expect(try show.balances(Self.funder, Self.escrow) == [1_000 - wonFen, 0])
    }

    @Test(
        "the debits of lost wins go back to the escrow, which is no lost rain",
        arguments: [false, true])
    func lostWins(closesFirst: Bool) throws {
        let show = try Show()
        try show.grab(15...17)
        try show.core.lose([show.otherShard()], after: show.created)
        if closesFirst { show.close() }
        let reasons = try show.core.repair()
        #expect(reasons.contains(.unpostedDebit) && !reasons.contains(.lostRain))
        if !closesFirst { #expect(try show.balances(Self.funder) == [400]) }
        show.close()
        #expect(
            try show.balances(Self.funder, Self.escrow) == [1_000 - 60 * Fen(show.claims.count), 0])
    }

    @Test("wins that are lost after the rain has ended leave nothing in its escrow")
    func lostAfterTheEnd() throws {
        let show = try Show()
        try show.grab()
        show.close()
        try show.core.lose([show.otherShard()], after: show.created)
        #expect(try show.core.repair().contains(.unpostedDebit))
        #expect(try show.balances(Self.funder, Self.escrow) == [640, 0])
    }

    @Test("an escrow that has lost its rain's end returns the rest once", arguments: [false, true])
    func lostReports(hasReturned: Bool) throws {
        let show = try Show()
        try show.grab()
        let grabbed = show.core.journal.count
        show.close()
        if !hasReturned {
            let place = show.core.journal.firstIndex {
                guard case .record(let record) = $0.entry else { return false }
                return record.type == WalletRecordType.escrowReturned.rawValue
            }
            show.core.journal.removeSubrange(try #require(place)...)
        }
        try show.core.lose([Self.home], after: grabbed)
        show.close()
        #expect(try show.core.repair().contains(.lostDebit) == hasReturned)
        #expect(try show.balances(Self.funder, Self.escrow, "external:loss") == [640, 0, 0])
    }

    @Test("wherever the escrow's log ends, the funder keeps the rest exactly once")
    func anyEnd() throws {
        let whole = try Show()
        // None of these users' slices is on the escrow's shard.
        try whole.grab(15...17)
        whole.close()
        let journal = whole.core.journal
        for entries in [whole.funded]
            + (whole.created..<journal.count).filter({ journal[$0].header.shard == Self.home })
        {
            let show = try Show()
            (show.core.journal, show.core.now) = (journal, whole.core.now)
            try show.core.lose([Self.home], after: entries)
            show.close()
            _ = try show.core.repair()
            #expect(
                try show.balances(Self.funder, Self.escrow, "external:loss") == [820, 0, 0],
                "after \(entries) entries")
        }
    }

    @Test("the funder of a lost rain gets back only what its slices have not paid")
    func lostCreation() throws {
        let show = try Show()
        try show.grab()
        try show.core.lose([Self.home], after: show.funded)
        #expect(try show.core.repair().contains(.lostRain))
        #expect(
            try show.balances(Self.funder, Self.escrow) == [1_000 - 60 * Fen(show.claims.count), 0])
    }

    @Test("an escrow keeps a funding whose debit is lost")
    func lostFunding() throws {
        let show = try Show()
        try show.core.lose(
            [WalletName.named(Self.funder).shard(of: Self.shards)], after: show.funded)
        #expect(try show.core.repair() == [.unbackedCredit])
        #expect(try show.balances(Self.escrow) == [600])
    }

    @Test("a slice that seals again after a loss counts once")
    func sealsTwice() {
        let name = WalletName.named(Self.escrow)
        var escrow = Escrow(name: name, funder: .named(Self.funder), openSlices: 2)
        var tally = EscrowTally(name, fundedFen: 600)
        for (wonFen, quarantinedFen): (Fen, Fen) in [(120, 0), (60, 240)] {
            let report = SliceMoney(
                slice: 1, isSealed: true, wonFen: wonFen, quarantinedFen: quarantinedFen,
                returnedFen: 0)
            tally.take(report, into: &escrow)
        }
        #expect([escrow.openSlices, escrow.quarantinedFen, tally.restFen] == [1, 240, 540])
        #expect(escrow.dueFen(balance: 480) == 0)
    }
}
