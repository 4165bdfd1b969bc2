public import EdgeMachine
public import EdgeTypes
import EdgeWire

/// All that RESP, the admin API, the command line and the manual know of one `PoolCommand`.
public struct PoolDeclaration: Sendable {
    /// Where the admin API takes an argument from.
    public enum Place: Sendable { case path, query, header, body }

    /// `{id}` in its route stands for the first argument.
    public internal(set) var spec: CommandSpec
    /// In the order of `spec.arguments`.
    public let arguments: [PoolArgument]
    /// The subcommand of `downpour rain`, `stock` or `order`, if the command has one.
    public let subcommand: (name: String, summary: String)?
    /// Keys that the admin API accepts in the body, although they are not arguments.
    public let otherKeys: [String]
    private let ifMissing: String?

    /// - Parameter ifMissing: replaces the usual text of `missingArgumentText`.
    init(
        _ name: String, _ arguments: [PoolArgument], role: RESPRole, reply: CommandSpec.Reply,
        route: CommandSpec.Route, effect: CommandSpec.Effect, help: String, replyHelp: String,
        subcommand: (name: String, summary: String)? = nil, otherKeys: [String] = [],
        ifMissing: String? = nil
    ) {
        precondition(subcommand == nil || route != .custom, "a subcommand calls the route")
        spec = CommandSpec(
            name, arguments.map(\.spec), role: role, reply: reply, route: route, effect: effect,
            help: help, replyHelp: replyHelp)
        self.arguments = arguments
        self.subcommand = subcommand
        self.otherKeys = otherKeys
        self.ifMissing = ifMissing
    }

    public func place(of argument: PoolArgument) -> Place {
        let hasID = spec.route.path.split(separator: "/").contains("{id}")
        if hasID, argument.key == arguments[0].key { return .path }
        if argument.type == .request(isHeader: true) { return .header }
        return spec.isReadOnly ? .query : .body
    }

    public func arguments(in place: Place) -> [PoolArgument] {
        arguments.filter { self.place(of: $0) == place }
    }

    /// True for the commands that create, alter or replace a pool.
    public var setsTerms: Bool { arguments.contains { $0.type == .opens } }

    /// The option that this value of an argument removes in a replacement; otherwise nil.
    public func cleared(by text: String?, of argument: PoolArgument) -> PoolOption? {
        text == PoolArgument.clearingWord ? argument.clears : nil
    }

    /// The admin API's error for a request that lacks a required argument.
    public var missingArgumentText: String {
        let required = arguments.filter { $0.spec.isRequired && place(of: $0) != .path }
        return ifMissing ?? required.map(\.key).listedAsRequired
    }
}

extension [String] {
    /// The items as a sentence lists them: `a, b or c`.
    public func listed(with conjunction: String) -> String {
        guard let last, count > 1 else { return joined() }
        return "\(dropLast().joined(separator: ", ")) \(conjunction) \(last)"
    }

    var listedAsRequired: String { "\(listed(with: "and")) \(count == 1 ? "is" : "are") required" }
}
