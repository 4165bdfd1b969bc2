import ArgumentParser
import CLIShared
import EdgeAdmin

struct RoomPause: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "pause", abstract: "Pauses every rain and sale of a room.")

    @OptionGroup var show: ShowCall

    func run() async throws { try await show.send("pause") }
}

struct RoomResume: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "resume", abstract: "Resumes every rain and sale of a room.")

    @OptionGroup var show: ShowCall

    func run() async throws { try await show.send("resume") }
}

/// Changes all pools of a room, and prints a line for each.
struct ShowCall: ParsableArguments {
    @Argument(help: "The room's id.") var room: String
    @OptionGroup var options: AdminOptions

    /// The effects of resuming that a person may not expect.
    private static let warnings = [
        "opens": "its opening has passed, so it is open now",
        "lapsed": "its whole time has passed during the pause; it has given nothing",
        "ended": "it has closed during the pause",
        "stays-paused": "it was taken out of the room while it was paused",
    ]

    func send(_ verb: String) async throws {
        let answer = try await options.client.require(AdminAPI.changeShow.at(room).at(verb))
        let pools = answer["pools"] as? [[String: String]] ?? []
        if options.json { Console.say(answer.text) }
        for pool in pools where !options.json {
            let remark = pool["problem"] ?? pool["effect"].flatMap { Self.warnings[$0] }
            let words = [pool["kind"], pool["id"], pool["outcome"], remark]
            Console.say(words.compactMap { $0 }.joined(separator: "  "))
        }
        guard !pools.isEmpty else {
            Console.note("downpour: room \(room) has no rain or sale to \(verb); check its id")
            throw Exit.failed
        }
        if pools.contains(where: { $0["problem"] != nil }) { throw Exit.failed }
    }
}
