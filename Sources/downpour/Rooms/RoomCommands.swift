import ArgumentParser
import EdgeMachine
import Foundation
import Rooms

struct RoomGroup: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "room", abstract: "Publish to a live room, and see who is in it.",
        subcommands: RoomCommand.subcommands(of: "room"))
}

struct UserGroup: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "user", abstract: "Reach a user's connections.",
        subcommands: RoomCommand.subcommands(of: "user"))
}

extension RoomCommand {
    /// ArgumentParser wants a type for each subcommand, so the table's index is a type parameter.
    fileprivate static func subcommands(of group: String) -> [any ParsableCommand.Type] {
        let types: [any ParsableCommand.Type] = [
            Declared<0>.self, Declared<1>.self, Declared<2>.self, Declared<3>.self,
            Declared<4>.self, Declared<5>.self, Declared<6>.self, Declared<7>.self,
        ]
        precondition(types.count == allCases.count)
        return zip(allCases, types).filter { $0.0.spec.group == group }.map(\.1)
    }
}

/// A subcommand that is derived from a `CommandSpec`. Its arguments are those of RESP.
private struct Declared<let index: Int>: AsyncParsableCommand {
    private static var spec: CommandSpec { RoomCommand.allCases[index].spec }

    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: spec.verb, abstract: spec.help,
            usage: "downpour \(spec.group) \(spec.verb) \(spec.syntax) [--admin <admin>] [--json]",
            discussion: spec.arguments.map { "\($0.name): \($0.help)" }.joined(separator: "\n"))
    }

    @OptionGroup var options: AdminOptions
    @Argument(parsing: .allUnrecognized, help: .hidden) var words: [String] = []

    func run() async throws {
        let spec = Self.spec
        // `--count 5` means the same as `COUNT 5`.
        let keywords = spec.arguments.filter(\.isOption).map { "--" + $0.name }
        let plain = words.filter { $0 != "--" }
            .map { Array($0.utf8.dropFirst(keywords.contains($0) ? 2 : 0)) }
        let arguments: CommandArguments
        do {
            arguments = try CommandArguments(spec, words: plain)
            var generous = RoomSettings()
            generous.eventBytes = RoomLimits.eventBytes
            _ = try RoomCommand.allCases[index].call(arguments, settings: generous)
        } catch {
            throw ValidationError(error.description)
        }
        let (path, body) = try Self.request(arguments)
        let answer = try await options.client.send(
            spec.isReadOnly ? "GET" : "POST", path, json: body)
        show(try options.client.checked(answer))
    }

    private static func request(_ arguments: CommandArguments) throws -> (String, Data?) {
        var path = spec.route.path
        var others: [String] = []
        for argument in spec.arguments {
            guard let text = arguments.text(argument.name) else { continue }
            if spec.isInPath(argument) {
                path = path.replacingOccurrences(
                    of: "{\(argument.name)}", with: AdminClient.escaped(text))
            } else if spec.isReadOnly {
                others.append("\(argument.name)=\(AdminClient.escaped(text))")
            } else {
                let quoted = String(decoding: try JSONEncoder().encode(text), as: UTF8.self)
                others.append("\"\(argument.name)\":\(argument.kind == .json ? text : quoted)")
            }
        }
        guard spec.isReadOnly else {
            return (path, Data("{\(others.joined(separator: ","))}".utf8))
        }
        return (others.isEmpty ? path : path + "?" + others.joined(separator: "&"), nil)
    }

    private func show(_ answer: AdminClient.Answer) {
        if Self.spec.reply == .ok { return options.done(answer) }
        guard !options.json, let users = answer["users"] as? [String] else {
            return options.show(answer)
        }
        // Users choose their ids, so control characters must not reach the terminal.
        for user in users {
            let isPlain = !user.unicodeScalars.contains {
                $0.properties.generalCategory == .control
            }
            Console.say(isPlain ? user : user.debugDescription)
        }
        if let cursor = answer.string("cursor"), cursor != "0" {
            Console.note("there are more users: repeat the command with CURSOR \(cursor)")
        }
    }
}
