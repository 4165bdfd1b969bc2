import EdgeLedger
import EdgeMemory
import EdgeStores
import EdgeTypes
import StoreRetention
import Wallets

/// The books of wallets. These checks read only the store and its closings, so they also cover what is
/// older than the journals, which only tell whether a shard has more than the store. Sums wrap, so that a damaged
/// row cannot stop the audit.
extension AuditPass {
    func checkWallets(evidence: (ShardID) -> ShardEvidence) throws {
        try checkSum()
        guard report.gaps.allSatisfy(\.isBalanced) else {
            return report.add(
                .walletsUnchecked, "all wallets", "postings for the store's gaps", expected: "some",
                found: "none; run `downpour store feed` again")
        }
        var checksTransfers = true
        let transit = StoredTransit(engine: engine, marks: marks, options: options)
        var (awaited, absent): (Set<ShardID>, Set<ShardID>) = ([], [])
        try transit.judge(evidence: evidence) { part, verdict in
            try checkBalances(
                part, verdict, checksTransfers: exchange(&checksTransfers, with: false))
            guard let verdict else {
                return report.add(
                    .walletsUnchecked, "1 in \(part.count) wallets", "credits in transit",
                    expected: "at most \(options.creditsAtOnce)", found: "more")
            }
            for discrepancy in verdict.discrepancies { add(discrepancy) }
            report.awaitedFen &+= verdict.awaitedFen
            report.earlyFen &+= verdict.earlyFen
            awaited.formUnion(verdict.awaitedShards)
            absent.formUnion(verdict.absentShards)
        }
        try checkEscrows(evidence: evidence)
        try comparePricedOrders(untilMs: settledUntilMs(evidence))
        report.awaitedShards = awaited.sorted()
        report.hasCreditsInTransit = !awaited.isEmpty || report[.moneyStuck] != nil
        report.uncheckedShards = absent.sorted()
        for shard in report.uncheckedShards where !options.isOfOneNode {
            report.add(
                .walletsUnchecked, "credits to and from shard \(shard)", "its entries",
                expected: "in the same store as those of the other shards", found: "none")
        }
    }

    private func add(_ discrepancy: WalletDiscrepancy) {
        let kind: FindingKind =
            switch discrepancy.kind {
            case .stuck: .moneyStuck
            case .missing: .moneyMissing
            case .doubled: .moneyDoubled
            }
        let fault = WalletFault(
            discrepancy.wallet.description, kind: discrepancy.kind.rawValue, fen: discrepancy.fen,
            shards: discrepancy.sender, discrepancy.receiver)
        report.add(
            kind, "wallet \(fault.wallet.debugDescription)",
            "credits from shard \(discrepancy.sender)", expected: "each once", found: fault.amount)
        report.name(fault)
    }

    private func checkSum() throws {
        try engine.read("SELECT fen FROM wallet_transit", []) {
            report.transitFen &+= $0.integer(0)
        }
        var sum = report.transitFen
        let wallets = PagedQuery(
            select: "SELECT wallet, balance, held FROM wallets", key: [("wallet", true)])
        try engine.read(wallets) { row in
            sum &+= row.integer(1) &+ row.integer(2)
        }
        guard sum != 0 else { return }
        report.add(.moneySum, "all wallets", "sum", expected: "0 fen", found: "\(sum) fen")
    }

    private func checkBalances(
        _ part: TransitAudit.Part, _ verdict: TransitVerdict?, checksTransfers: Bool
    ) throws {
        var unarrived = verdict?.unarrivedFen
        var seenRains = Set<PoolKey>()
        let sums = WalletSums(
            engine: engine, closing: options.isFull ? try Closing.verified(engine) : closing,
            isFull: options.isFull, checked: checkedTimes, walletsAtOnce: options.walletsAtOnce)
        try sums.run { transfer in
            guard checksTransfers else { return }
            report.add(
                .transferUnbalanced, "transfer \(transfer.id)", "postings",
                expected: "two that add up to zero",
                found: "\(transfer.count), from \(transfer.leastFen) to \(transfer.mostFen) fen")
        } _: { name, sum in
            let wallet = name.withUnsafeBytes { WalletName($0) }
            // A row whose name is damaged is checked with an arbitrary part.
            guard part.contains(wallet ?? WalletName(user: 0)) else { return }
            let fen = wallet.flatMap { unarrived?.removeValue(forKey: $0) }
            report.postings += sum.postings
            check(name, sum.stored, unarrivedFen: verdict == nil ? nil : fen ?? 0)
            if options.isFull, sum.closedFen != sum.earlierFen {
                report.add(
                    .walletDiffers,
                    "wallet " + String(decoding: name, as: UTF8.self).debugDescription,
                    "closing balance", expected: "its postings' \(sum.earlierFen)",
                    found: "\(sum.closedFen); run `downpour ledger close --again`")
            }
            guard wallet?.kind == .escrow, !name.starts(with: OrderAccount.escrowPrefix.utf8) else {
                return
            }
            let rain = name.dropFirst("escrow:".utf8.count)
            let key = rain.withUnsafeBytes { PoolKey.of(.rain, bytes: $0) }
            seenRains.insert(key)
            let isEmpty = (sum.hasRow ? sum.stored.balanceFen : sum.stored.postedFen) == 0
            // While its funding is in transit, an escrow's postings are not all in the cut.
            guard isEmpty, verdict != nil, fen == nil else { return }
            guard closing == nil || sum.postings > 0 || touched.contains(key) else { return }
            try checkRain(String(decoding: rain, as: UTF8.self))
        }
        // These have a credit in the log, and no row at all.
        for (wallet, fen) in unarrived ?? [:] {
            check(Array(wallet.description.utf8), StoredWallet(), unarrivedFen: fen)
        }
        guard let unarrived else { return }
        // The row of an old rain's empty escrow is deleted.
        try readRainNames { rain in
            let key = Array(rain.utf8).withUnsafeBytes { PoolKey.of(.rain, bytes: $0) }
            guard !seenRains.contains(key), let escrow = WalletName("escrow:" + rain),
                part.contains(escrow), unarrived[escrow] == nil
            else { return }
            try checkRain(rain)
        }
    }

    /// Calls `body` for the touched rains, or for all if the audit does not start from a closing.
    /// It may use the engine.
    private func readRainNames(_ body: (String) throws -> Void) throws {
        var names: [String] = []
        func finishPage() throws -> Bool {
            for name in exchange(&names, with: []) { try body(name) }
            return true
        }
        guard closing != nil else {
            let rains = PagedQuery(select: "SELECT pool FROM rains", key: [("pool", true)])
            return try engine.read(rains, { names.append($0.text(0)) }, afterPage: finishPage)
        }
        try engine.read("SELECT name, family FROM pools", where: "`key`", in: touchedKeys) {
            if $0.text(1) == PoolWords.word(PoolFamily.rain) { names.append($0.text(0)) }
        }
        _ = try finishPage()
    }

    /// - Parameter unarrivedFen: what the log says that the wallet lacks; nil if that is not known.
    private func check(_ bytes: [UInt8], _ totals: StoredWallet, unarrivedFen: Fen?) {
        report.wallets += 1
        var wallet: String { String(decoding: bytes, as: UTF8.self) }
        var name: String { "wallet " + wallet.debugDescription }
        if totals.balanceFen < 0, WalletName(wallet)?.kind != .external {
            report.add(
                .walletOverdrawn, name, "balance", expected: "at least 0",
                found: "\(totals.balanceFen)")
        }
        if totals.heldFen != totals.openHoldsFen {
            report.add(
                .walletDiffers, name, "held", expected: "its open holds' \(totals.openHoldsFen)",
                found: "\(totals.heldFen)")
        }
        guard let unarrivedFen else { return }
        let (ownFen, dueFen) = (
            totals.balanceFen &+ totals.heldFen, totals.postedFen &- unarrivedFen
        )
        guard ownFen != dueFen else { return }
        report.add(
            .walletDiffers, name, "balance and held",
            expected: "its postings' \(totals.postedFen)"
                + (unarrivedFen == 0 ? "" : " less \(unarrivedFen) that have not arrived"),
            found: "\(ownFen)")
        report.name(WalletFault(wallet, kind: "differs", fen: dueFen &- ownFen))
    }

    /// Once a rain is closed and its escrow is empty, its grants were paid out and the rest refunded.
    private func checkRain(_ rain: String) throws {
        var totals: (amountFen: Fen, grantedFen: Fen)?
        try engine.read(
            "SELECT r.amount, sum(s.granted_amount) FROM rains r "
                + "JOIN slices s ON s.pool_key = ? "
                + "WHERE r.pool = ? AND r.state = 'closed' "
                + "GROUP BY r.amount, r.slices HAVING sum(s.sealed) = r.slices",
            [
                .integer(
                    Int64(bitPattern: PoolKey.of(.rain, Text64(rain.utf8) ?? Text64()).rawValue)),
                .text(rain),
            ]
        ) { totals = ($0.integer(0), $0.integer(1)) }
        guard let (amountFen, grantedFen) = totals else { return }
        var posted: [String: Fen] = [:]
        try engine.read(
            "SELECT kind, sum(fen) FROM postings WHERE wallet = ? GROUP BY kind",
            [.text("escrow:" + rain)]
        ) { posted[$0.text(0)] = $0.integer(1) }
        // Its first postings are in an export file.
        guard posted["opening"] == nil else { return }
        if let endMs = StoreGap.period(of: report.gaps)?.upperBound {
            let createdMs = try engine.integers(
                "SELECT created_at FROM rains WHERE pool = ?", [.text(rain)])
            // Some of its postings may have been in a gap.
            guard createdMs.first ?? 0 > endMs else { return }
        }
        let fundedFen = (posted["rain_funding"] ?? 0) &+ (posted["rain_cancelled"] ?? 0)
        // A creation that failed has left the name to a rain without money.
        guard fundedFen != 0 else { return }
        report.settledRains += 1
        let (paidFen, refundedFen) = (
            0 &- (posted["rain_payout"] ?? 0), 0 &- (posted["rain_return"] ?? 0)
        )
        if paidFen != grantedFen {
            report.add(
                .rainMoney, "rain \(rain)", "payouts", expected: "its grants' \(grantedFen)",
                found: "\(paidFen)")
        } else if paidFen &+ refundedFen != fundedFen || fundedFen != amountFen {
            report.add(
                .rainMoney, "rain \(rain)", "payouts and refund",
                expected: "its funding of \(amountFen)", found: "\(paidFen &+ refundedFen)")
        }
    }
}
