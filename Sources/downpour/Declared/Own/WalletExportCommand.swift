import ArgumentParser
import CLIShared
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
        var cursor = "0"
        repeat {
            let query = [("from", from), ("to", to), ("zone", zone), ("cursor", cursor)].compactMap
            {
                name, value in value.map { "&\(name)=\(AdminClient.escaped($0))" }
            }
            let path = "/v1/wallets/\(AdminClient.escaped(wallet))/statement?format=csv&count=1000"
            let page = try await options.client.require("GET", path + query.joined())
            // Foundation may or may not drop the byte order mark when it reads the reply.
            let text = (page.string("postings") ?? "").trimmingPrefix("\u{feff}")
            let mark = cursor == "0" ? "\u{feff}" : ""
            try FileHandle.standardOutput.write(contentsOf: Data((mark + text).utf8))
            cursor = page.string("cursor") ?? "0"
        } while cursor != "0"
    }
}
