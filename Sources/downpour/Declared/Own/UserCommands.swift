import ArgumentParser
import CLIShared
import CLIStore
import EdgeAdmin
import EdgeTypes
import Foundation

/// The arguments of `user export` and `user erase`.
private struct UserOptions: ParsableArguments {
    @Argument(help: "The user's id.") var user: String
    @OptionGroup var admin: AdminOptions

    func validate() throws {
        if UserName(user) == nil { throw ValidationError(UserName.rule) }
        if let problem = UserName.paddingProblem(user) { throw ValidationError(problem) }
    }
}

struct UserExportCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "export", abstract: "Print all that the cluster holds about a user, as JSON.")

    @OptionGroup private var options: UserOptions

    func run() async throws {
        let order = UserOrder(user: options.user, merchant: nil)
        Console.say(try await options.admin.client.require(AdminAPI.exportUser, order).text)
    }
}

struct UserEraseCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "erase",
        abstract: "Delete a user's messages and follows, and put a pseudonym into the books.",
        discussion: """
            This cannot be undone. It is safe to interrupt, and to run again. Mutes and bans stay.

            Exit code 0: erased; 1: the user has money, holds, open orders, open pools or a live \
            room; 69 or 75: it may not have finished, so run it again.
            """)

    @OptionGroup private var options: UserOptions
    @Option(
        help: ArgumentHelp(
            "A backup, or a directory of backups, to name in the result. May be repeated.",
            valueName: "directory"), completion: .directory)
    var backups: [String] = []
    @Option(
        help: ArgumentHelp(
            "The user's wallet as a seller, whose payouts lose their accounts.", valueName: "wallet"
        ))
    var merchant: String?

    func run() async throws {
        let copies = try backups.flatMap(Self.backups(in:))
        let order = UserOrder(user: options.user, merchant: merchant)
        let answer: Answer<ErasureReply>
        do {
            answer = try await options.admin.client.require(AdminAPI.eraseUser, order)
        } catch let code as ExitCode where code == Exit.unreachable {
            Console.note("downpour: the erasure may have stopped part of the way; run it again")
            throw Exit.unreachable
        }
        guard options.admin.json else {
            return show(try answer.read(), backups: copies)
        }
        var document = answer.object
        document["backups"] = copies
        try Console.say(json: document)
    }

    private static func backups(in directory: String) throws -> [String] {
        guard let names = try? FileManager.default.contentsOfDirectory(atPath: directory) else {
            throw ValidationError("--backups \(directory) is not a directory that can be read")
        }
        return ([directory] + names.sorted().map { "\(directory)/\($0)" }).filter {
            FileManager.default.fileExists(atPath: "\($0)/\(BackupManifest.name)")
        }
    }

    private func show(_ erased: ErasureReply, backups: [String]) {
        let rows = erased.rows.values.reduce(0, +)
        Console.say(
            "erased: \(rows) rows changed; the pseudonym is \(erased.pseudonym)")
        var places = erased.journals.map {
            "journal and snapshots of \($0), until they are replaced"
        }
        places += erased.pools.map { "\($0), until it leaves memory; then run this again" }
        for sanction in erased.sanctions {
            places.append("the \(sanction.type) in room \(sanction.room)")
        }
        places += erased.exports.map { "export \($0)" }
        if erased.journals.count > 1 { places.append("exports that only other nodes have") }
        places += backups.map { "backup \($0)" }
        places.append("every \(backups.isEmpty ? "" : "other ")backup made until now")
        places.append("logs, and events that were already delivered")
        Console.say((["the id may remain in:"] + places).joined(separator: "\n  "))
    }
}
