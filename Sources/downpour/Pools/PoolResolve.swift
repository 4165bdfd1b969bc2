import ArgumentParser
import Foundation
import Pools

/// An operator's word on units that a crash took out of play.
struct PoolResolve: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "resolve",
        abstract: "Decide what becomes of quarantined units.",
        discussion: """
            When the node of a `memory` pool dies, or all copies of a `replicated` one die together,
            nobody knows which of the units left were granted: they are out of play (`quarantined`),
            and users of their slices hear `lost`, or `closed` of a SKU.

            --release puts them back in play with their slices. Users are served again, and hear of
            what they have where that is known. What somebody was told and nobody has written down
            may be granted to somebody else, and that somebody may be granted again.

            --return takes them out of the pool for good, for whoever funded it. Their slices stay
            out of play. Of a pool that is closed, units can only be returned.
            """)

    enum Family: String, ExpressibleByArgument, CaseIterable { case rain, stock }

    @Argument(help: "A rain or a SKU.") var id: String
    @Flag(name: .customLong("release"), help: "Grant them, perhaps for the second time.")
    var releases = false
    @Flag(name: .customLong("return"), help: "Give them back to the pool's funder.")
    var returns = false
    @Option(help: "rain or stock, where both have that name.") var family: Family?
    @Option(help: "Recognises a retry. Otherwise drawn, and told.") var request: String?
    @OptionGroup var options: AdminOptions

    func validate() throws {
        guard releases != returns else {
            throw ValidationError("either --release or --return")
        }
    }

    func run() async throws {
        let command: PoolCommand = try await findFamily() == .rain ? .rainResolve : .stockResolve
        let request = self.request ?? "resolve-\(UUID().uuidString.lowercased())"
        if self.request == nil { Console.note("to try the same again: --request \(request)") }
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
            throw ValidationError("a rain and a SKU have that name: --family says which is meant")
        }
        return found.first ?? .rain
    }
}
