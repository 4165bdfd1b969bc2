import ArgumentParser
import Bills
import CLIShared
import EdgeAdmin
import EdgeReconciler
import EdgeStores
import EdgeTypes
import Foundation
import JSON
import Providers
import Quantities
import StoreQueries
import TextFiles
import Wallets

/// Compares a provider's daily bill with the store's books.
package struct ReconcileCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "reconcile", abstract: "Compare a provider's daily bill with the books.",
        discussion: """
            Reads a bill of WeChat Pay or Alipay as it was downloaded, and lists what is missing on \
            either side or differs: payments and refunds for a trade bill, and payouts for an \
            account's bill. It reads the store, and changes nothing without --book. Days are those \
            of Beijing.

            With --book, a node books each difference and the fees, once however often you run \
            it. What it cannot book becomes a case. Use it only for an account that no other \
            system shares. The exit code is then 1 only if a case remains.

            Exit code 0: no difference, or none but by time; 1: there is one; 65: the bill is \
            damaged; any other code: the store could not be read.
            """)

    @Argument(help: "The provider's name, as in /v1/payments/NAME.") var provider: String
    @Argument(help: "The bill: CSV, gzip or zip.", completion: .file()) var file: String
    @Option(help: "The bill's day, such as 2026-12-31. By default it is read from the bill.")
    var date: String?
    @Option(
        help:
            "The bill's encoding: \(Charset.choices). By default a zip is gbk, and any other file utf-8."
    )
    var encoding: String?
    @Option(help: "The data directory of a node with a SQLite store; or set DOWNPOUR_DATA.")
    var data: String?
    @Option(help: "The store's URL; or set DOWNPOUR_STORE_URL.") var store: String?
    @Flag(help: "Print a line of JSON for each difference, and then one with the totals.")
    var json = false
    @Flag(help: "Book the differences and the fees, through a node's admin API.") var book = false
    @Option(help: "The node's admin API for --book: a URL, or HOST:PORT.")
    var admin = AdminClient.localURL

    package init() {}

    package func run() async throws {
        let charset = encoding.flatMap { Charset(name: $0) }
        if let encoding, charset == nil {
            throw ValidationError("--encoding: expected \(Charset.choices), got '\(encoding)'")
        }
        do {
            var facts: [ProviderFact] = []
            let bill = try Bill(path: file, day: date, charset: charset)
            let result = try BillComparison(bill, provider: provider, in: StoreHistory(storeURL()))
            {
                Console.say(json ? Self.json($0) : Self.line($0))
                if book, let fact = ProviderFact($0, provider: provider, trust: .unknown) {
                    facts.append(fact)
                }
            }
            Console.say(json ? json(bill, result) : summary(bill, result))
            if book {
                return try await send(facts + ProviderFact.fees(of: bill, provider: provider))
            }
            guard result.differences > result.timingDifferences else { return }
            if result.matched.count == 0 {
                Console.note(
                    "downpour reconcile: no line matches; is it the bill of '\(provider)'?")
            }
            throw Exit.failed
        } catch let error as BillError {
            Console.note("downpour reconcile: \(file): \(error)")
            throw Exit.badInput
        } catch let error as StoreError {
            Console.note("downpour reconcile: \(error)")
            throw [Exit.failed, Exit.badInput].contains(error.exit) ? Exit.unreachable : error.exit
        }
    }

    private func send(_ facts: [ProviderFact]) async throws {
        let client = AdminClient(base: admin)
        let book = AdminAPI.command("payment", "book").at(provider)
        var counts: [String: Int] = [:]
        for fact in facts {
            var body: CommandBody = [
                "kind": fact.kind.rawValue, "number": fact.id, "fen": fact.fen,
                "line": fact.line.rawValue,
            ]
            if !fact.payment.isEmpty { body["payment"] = fact.payment }
            if fact.timeMs > 0 { body["day"] = BillDay(atMs: fact.timeMs).description }
            let reply = try await client.require(book, body)
            let outcome = reply.string("outcome") ?? ""
            counts[outcome, default: 0] += 1
            guard outcome == "case", !json else { continue }
            Console.say("case \(reply.string("id") ?? ""): \(fact.kind) \(fact.id)")
        }
        let (booked, cases) = (counts["booked", default: 0], counts["case", default: 0])
        let totals = JSONObject.text {
            $0.add("booked", booked)
            $0.add("cases", cases)
        }
        Console.say(json ? totals : "booked: \(booked)\ncases: \(cases)")
        if cases > 0 { throw Exit.failed }
    }

    private func storeURL() throws -> StoreURL {
        if let text = try store ?? (data == nil ? Secret.read("STORE_URL") : nil) {
            return try StoreURL(text)
        }
        let directory = data ?? ProcessInfo.processInfo.environment["DOWNPOUR_DATA"]
        return .sqlite(path: (directory ?? "downpour-data") + "/store.sqlite")
    }

    // MARK: Text

    private static func line(_ found: BillComparison.Difference) -> String {
        let sides = [
            found.bill.map {
                "bill \(Money.text($0.fen)), fee \(Money.text($0.feeFen)), line \($0.line)"
            },
            found.books.map { "books \(Money.text($0.fen)), \($0.state), \($0.time)" },
        ]
        return "\(found.problem.rawValue) \(found.kind) \(found.id): "
            + sides.compactMap { $0 }.joined(separator: "; ")
    }

    private func summary(_ bill: Bill, _ result: BillComparison) -> String {
        func text(_ total: Bill.Total) -> String { "\(total.count), \(Money.text(total.fen))" }
        var lines = [
            "bill of \(bill.firstDay)"
                + (bill.lastDay == bill.firstDay ? "" : " to \(bill.lastDay)"),
            "payments: \(text(bill.payments))", "refunds: \(text(bill.refunds))",
            "fees: \(Money.text(bill.feesFen))", "net: \(Money.text(bill.netFen))",
            "matched: \(text(result.matched))",
        ]
        if bill.couponsFen != 0 { lines.insert("coupons: \(Money.text(bill.couponsFen))", at: 4) }
        if result.suspended.count > 0 {
            lines.append("of these in suspense: \(text(result.suspended))")
        }
        if bill.kinds.contains(.payout) {
            lines.insert("payouts: \(text(bill.payouts))", at: 3)
        } else if result.payouts.count > 0 {
            lines.append("payouts, to compare with the account's bill: \(text(result.payouts))")
        }
        if result.timingDifferences > 0 {
            lines.append("only by time: \(result.timingDifferences)")
        }
        lines.append(
            result.differences == 0 ? "clean: no difference" : "differences: \(result.differences)")
        return lines.joined(separator: "\n")
    }

    // MARK: JSON

    private static func json(_ found: BillComparison.Difference) -> String {
        JSONObject.text {
            $0.add("problem", found.problem.rawValue)
            $0.add("kind", "\(found.kind)")
            $0.add("id", found.id)
            if found.isTiming { $0.add("timing", flag: true) }
            if let bill = found.bill {
                $0.add("line", bill.line)
                $0.add("billFen", bill.fen)
                $0.add("feeFen", bill.feeFen)
            }
            if let books = found.books {
                $0.add("booksFen", books.fen)
                $0.add("state", books.state)
                $0.add("time", books.time)
            }
        }
    }

    private func json(_ bill: Bill, _ result: BillComparison) -> String {
        let totals: [(StaticString, StaticString, Bill.Total)] = [
            ("payments", "paymentsFen", bill.payments), ("refunds", "refundsFen", bill.refunds),
            ("matched", "matchedFen", result.matched),
            ("suspended", "suspendedFen", result.suspended),
            ("payouts", "payoutsFen", bill.kinds.contains(.payout) ? bill.payouts : result.payouts),
        ]
        return JSONObject.text {
            $0.add("from", bill.firstDay)
            $0.add("to", bill.lastDay)
            for (count, sum, total) in totals {
                $0.add(count, total.count)
                $0.add(sum, total.fen)
            }
            $0.add("feesFen", bill.feesFen)
            if bill.couponsFen != 0 { $0.add("couponsFen", bill.couponsFen) }
            $0.add("differences", result.differences)
            if result.timingDifferences > 0 { $0.add("timing", result.timingDifferences) }
        }
    }
}
