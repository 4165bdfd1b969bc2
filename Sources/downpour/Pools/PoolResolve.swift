import ArgumentParser
import CLIShared
import Foundation
import Pools

/// An operator's word on units that a crash took out of play.
package struct PoolResolve: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "resolve",
        abstract: "Release or return quarantined units.",
        discussion: """
            A crash can erase the last grants of a `memory` pool. The loss of all copies of a \
            shard can do the same to any pool. The units that may have been granted are then \
            quarantined. Users of their slices get `lost`, or `closed` from a SKU.

            --release grants these units again, although users may have been told that they won some.

            --return removes them from the pool for good, and gives them back to its funder. It is \
            the only choice for a pool that is closing or closed, and for a rain that pays into \
            wallets.
            """)

    enum Family: String, ExpressibleByArgument, CaseIterable { case rain, stock }

    @Argument(help: "A rain or a SKU.") var id: String
    @Flag(name: .customLong("release"), help: "Grant them, perhaps for the second time.")
    var releases = false
    @Flag(name: .customLong("return"), help: "Give them back to the pool's funder.")
    var returns = false
    @Option(help: "rain or stock, if a rain and a SKU have the same id.") var family: Family?
    @Option(help: "An id that makes a retry safe. By default a new one is printed.")
    var request: String?
    @OptionGroup var options: AdminOptions

    package init() {}

    package func validate() throws {
        guard releases != returns else {
            throw ValidationError("either --release or --return")
        }
    }

    package func run() async throws {
        let command: PoolCommand = try await findFamily() == .rain ? .rainResolve : .stockResolve
        let request = self.request ?? "resolve-\(UUID().uuidString.lowercased())"
        if self.request == nil { Console.note("to retry this request, add: --request \(request)") }
        let texts = ["id": id, "request": request, "resolution": releases ? "release" : "return"]
        try await PoolCall(command, texts, options).run()
    }

    /// The family of pools that has the name.
    private func findFamily() async throws -> Family {
        if let family { return family }
        var found: [Family] = []
        for (family, info) in [(Family.rain, PoolCommand.rainInfo), (.stock, .stockInfo)] {
            let answer = try await PoolCall(info, ["id": id], options).send()
            if answer.status == 404 { continue }
            _ = try options.client.checked(answer)
            found.append(family)
        }
        guard found.count < 2 else {
            throw ValidationError("a rain and a SKU have that name: choose one with --family")
        }
        return found.first ?? .rain
    }
}
