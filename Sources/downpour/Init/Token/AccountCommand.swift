import ArgumentParser
import Authentication
import CLIShared
import Foundation

package struct AccountCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "account", abstract: "Print the line of a person's account for the console.",
        discussion: """
            Reads the password from the terminal or the standard input. Add the line to the file \
            that DOWNPOUR_ADMIN_ACCOUNTS_FILE names, on every node.
            """)
    private static let shortestPassword = 12

    @Argument(help: "The name that the person signs in with, and that actions are logged with.")
    var name: String
    @Option(help: "viewer, moderator, campaigns, finance or operator; or several, with commas.")
    var roles: String
    @Option(
        help:
            "The wallets that the role campaigns may spend from, such as merchant:7,merchant:tea-*."
    )
    var wallets: String?
    @Option(
        help: "The wallets that this role may use only to refund orders, such as platform:orders.")
    var refunds: String?
    @Option(
        help: """
            The amount that the person may move in 24 hours without an approval, such as ¥5000, or \
            none. The default is ¥10000.
            """)
    var limit: String?

    package init() {}

    private func account(_ password: PasswordHash) throws(AdminAccount.Invalid) -> AdminAccount {
        try AdminAccount(
            name: name, roles: roles, password: password, wallets: wallets ?? "",
            refunds: refunds ?? "", limit: limit)
    }

    package func validate() throws {
        do {
            _ = try account(.unknown)
        } catch {
            throw ValidationError(error.description)
        }
    }

    package func run() throws {
        let password = isatty(0) == 1 ? try Self.typedPassword() : readLine() ?? ""
        guard password.count >= Self.shortestPassword else {
            throw ValidationError("the password needs at least \(Self.shortestPassword) characters")
        }
        guard let hash = PasswordHash(hashing: password) else {
            Console.note("downpour account: not enough memory to hash the password")
            throw Exit.tryLater
        }
        Console.say(try account(hash).line)
    }

    private static func typedPassword() throws -> String {
        let typed = ["Password: ", "Again: "].map { (prompt: String) in
            getpass(prompt).map { String(cString: $0) } ?? ""
        }
        guard typed[0] == typed[1] else { throw ValidationError("the two passwords differ") }
        return typed[0]
    }
}
