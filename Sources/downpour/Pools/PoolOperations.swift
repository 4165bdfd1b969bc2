import ArgumentParser
import Foundation

/// Rains or SKUs, in the words of the operators' API and of people.
protocol OperatedPools {
    /// The flags that `alter` has only for this family.
    associatedtype Alterations: AlterationFlags

    static var path: String { get }
    /// One, and several.
    static var names: (one: String, many: String) { get }
    /// What nodes do with them.
    static var serving: (now: String, again: String) { get }
}

protocol AlterationFlags: ParsableArguments {
    /// The summary of `alter`.
    static var abstract: String { get }
    var flags: [(String, String?)] { get }
}

enum Rains: OperatedPools {
    struct Alterations: AlterationFlags {
        static let abstract = "Change times or limit."
        var flags: [(String, String?)] { [] }
    }

    static let path = "/v1/rains"
    static let names = (one: "a rain", many: "rains")
    static let serving = (now: "granting", again: "grant")
}

enum SKUs: OperatedPools {
    struct Alterations: AlterationFlags {
        static let abstract = "Change times, limit, price or hold."
        @Option(help: "The price of one unit in new orders: whole fen, or yuan such as ¥199.00.")
        var price: String?
        @Option(help: "How long new orders hold their units: 15m, or seconds.") var hold: String?
        var flags: [(String, String?)] { [("price", price), ("hold", hold)] }
    }

    static let path = "/v1/stock"
    static let names = (one: "a SKU", many: "SKUs")
    static let serving = (now: "reserving", again: "reserve")
}

/// What operators do with rains and SKUs alike.
enum Operate<Pools: OperatedPools> {
    static var commands: [any ParsableCommand.Type] {
        [
            Warm.self, Show.self, List.self, Alter.self, Pause.self, Resume.self, Close.self,
        ]
    }

    private static func path(of id: String) -> String {
        Pools.path + "/" + AdminClient.escaped(id)
    }

    private static func act(_ options: AdminOptions, _ id: String, _ action: String) async throws {
        options.done(try await options.client.require("POST", path(of: id) + "/" + action))
    }

    struct Warm: AsyncParsableCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(commandName: "warm", abstract: "Allocate every slice now.")
        }
        @Argument var id: String
        @OptionGroup var options: AdminOptions
        func run() async throws { try await act(options, id, "warm") }
    }

    struct Show: AsyncParsableCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(commandName: "show", abstract: "Show \(Pools.names.one).")
        }
        @Argument var id: String
        @OptionGroup var options: AdminOptions
        func run() async throws {
            options.show(try await options.client.require("GET", path(of: id)))
        }
    }

    struct List: AsyncParsableCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(commandName: "list", abstract: "List \(Pools.names.many).")
        }
        @Option(help: "Only those in this state.") var state: String?
        @OptionGroup var options: AdminOptions

        func run() async throws {
            var cursor = "0"
            var names: [String] = []
            repeat {
                var path = Pools.path + "?count=1000&cursor=" + AdminClient.escaped(cursor)
                if let state { path += "&state=\(AdminClient.escaped(state))" }
                let answer = try await options.client.require("GET", path)
                guard let pair = answer.body as? [Any], pair.count == 2,
                    let next = pair[0] as? String
                else { throw Exit.unreachable }
                names += pair[1] as? [String] ?? []
                cursor = next
            } while cursor != "0"
            if options.json {
                let data = try JSONSerialization.data(withJSONObject: names)
                Console.say(String(decoding: data, as: UTF8.self))
            } else {
                for name in names { Console.say(name) }
            }
        }
    }

    struct Alter: AsyncParsableCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(commandName: "alter", abstract: Pools.Alterations.abstract)
        }
        @Argument var id: String
        @Option(help: "An id that you choose, so that a retry is not applied twice.") var request:
            String
        @Option(help: ValueHelp.opens) var opens: String?
        @Option(help: ValueHelp.closes) var closes: String?
        @Option(help: ValueHelp.limit) var limit: String?
        @OptionGroup var own: Pools.Alterations
        @OptionGroup var options: AdminOptions

        func run() async throws {
            let terms = [("opens", opens), ("closes", closes), ("limit", limit)]
            try await PoolValues(flags: terms + own.flags)
                .send("PATCH", path(of: id), key: request, options)
        }
    }

    struct Pause: AsyncParsableCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(
                commandName: "pause", abstract: "Stop \(Pools.serving.now) for a while.")
        }
        @Argument var id: String
        @OptionGroup var options: AdminOptions
        func run() async throws { try await act(options, id, "pause") }
    }

    struct Resume: AsyncParsableCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(
                commandName: "resume", abstract: "\(Pools.serving.again.capitalized) again.")
        }
        @Argument var id: String
        @OptionGroup var options: AdminOptions
        func run() async throws { try await act(options, id, "resume") }
    }

    struct Close: AsyncParsableCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(
                commandName: "close",
                abstract: "Stop \(Pools.serving.now) for good; what is left returns.")
        }
        @Argument var id: String
        @OptionGroup var options: AdminOptions
        func run() async throws { try await act(options, id, "close") }
    }
}
