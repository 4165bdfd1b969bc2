import ArgumentParser
import CLIShared
import EdgeStores

extension StoreCommand {
    struct Grants: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Print the SQL that lets an account of MariaDB or MySQL read the views.",
            discussion: """
                A view runs with its reader's rights, so the tables that it reads are granted too. \
                Run the statements in the store's database, as an administrator.
                """)

        @Argument(help: "An existing account: USER, or USER@HOST.") var account: String
        @Argument(help: "The views; the default is those of pools, money and timers.")
        var views: [String] = []

        func validate() throws {
            guard account.wholeMatch(of: /[^'"`\\@\s]+(@[^'"`\\@\s]+)?/) != nil else {
                throw ValidationError("write the account as USER or USER@HOST, without quotes")
            }
            if let unknown = views.first(where: { !ReaderGrants.views.contains($0) }) {
                throw ValidationError(
                    "there is no view \(unknown); choose from "
                        + ReaderGrants.views.sorted().joined(separator: ", "))
            }
        }

        func run() {
            let grantee = account.split(separator: "@").map { "'\($0)'" }.joined(separator: "@")
            for name in ReaderGrants.objects(for: views) {
                Console.say("GRANT SELECT ON `\(name)` TO \(grantee);")
            }
        }
    }
}
