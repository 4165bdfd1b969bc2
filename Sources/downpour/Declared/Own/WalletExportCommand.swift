import ArgumentParser
import CLIShared
import EdgeAdmin
import Foundation

/// Joins the pages of `WALLET.STATEMENT … FORMAT csv`.
struct WalletExportCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "export", abstract: "Print a wallet's statement as CSV for a spreadsheet.")

    @Argument(help: "A wallet, such as merchant:7.") var wallet: String
    @Option(help: "The first day, such as 2026-12-01.") var from: String?
    @Option(help: "The last day.") var to: String?
    @Option(help: "The time zone of the dates.") var zone = "Asia/Shanghai"
    @OptionGroup var options: AdminOptions

    func validate() throws {
        if options.json { throw ValidationError("for JSON, use `downpour wallet statement`") }
    }

    func run() async throws {
        let statement = AdminAPI.command("wallet", "statement").at(wallet).with("format", "csv")
            .with("count", 1_000).with("from", from).with("to", to).with("zone", zone)
        var cursor = "0"
        repeat {
            let page = try await options.client.require(statement.with("cursor", cursor))
            // Foundation may or may not drop the byte order mark when it reads the reply.
            let text = (page.string("postings") ?? "").trimmingPrefix("\u{feff}")
            let mark = cursor == "0" ? "\u{feff}" : ""
            try FileHandle.standardOutput.write(contentsOf: Data((mark + text).utf8))
            cursor = page.string("cursor") ?? "0"
        } while cursor != "0"
    }
}
