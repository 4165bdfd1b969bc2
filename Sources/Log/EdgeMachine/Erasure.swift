public import EdgeTypes
import EdgeWire

/// A user who is erased, and the pseudonym that takes the id's place.
///
/// Each domain that holds users declares the two commands, and journals this as a record.
public struct Erasure: Hashable, Sendable {
    private static let prefix = "erased-"
    private static let digits = 24

    public let user: UserName
    public let pseudonym: UserName

    /// Nil unless `user` is a user id and `pseudonym` is another one, from `pseudonym(drawing:)`.
    public init?(user: [UInt8], pseudonym: [UInt8]) {
        guard let name = user.withUnsafeBytes({ UserName($0) }), Self.isPseudonym(pseudonym),
            let other = pseudonym.withUnsafeBytes({ UserName($0) }), name != other
        else { return nil }
        (self.user, self.pseudonym) = (name, other)
    }

    /// A new pseudonym. It is random, because a hash of the id could be found by trying ids.
    public static func pseudonym(drawing random: () -> UInt64) -> String {
        prefix + (0..<digits).map { _ in String(random() & 15, radix: 16) }.joined()
    }

    public static func isPseudonym(_ id: [UInt8]) -> Bool {
        id.count == prefix.utf8.count + digits && id.starts(with: prefix.utf8)
            && id.suffix(digits).allSatisfy { "0123456789abcdef".utf8.contains($0) }
    }

    // MARK: Records

    /// Nil if the record is malformed.
    public init?(_ record: DomainRecord) {
        var reader = FieldReader(record.bytes)
        self.init(user: reader.blob(), pseudonym: reader.blob())
        guard reader.isComplete else { return nil }
    }

    public func write(to fields: inout FieldWriter) {
        fields.put(blob: user.idBytes)
        fields.put(blob: pseudonym.idBytes)
    }

    // MARK: Commands

    /// The command that replies with a shard's `UserSurvey`.
    public static func surveySpec(_ name: String) -> CommandSpec { spec(name, [], effect: .read) }

    /// The command that erases a user from a shard, unless its survey has obstacles. It replies with
    /// that survey, and is safe to repeat.
    public static func eraseSpec(_ name: String) -> CommandSpec {
        spec(name, [.init("pseudonym", .user)], effect: .exclusive)
    }

    private static func spec(
        _ name: String, _ more: [CommandSpec.Argument], effect: CommandSpec.Effect
    ) -> CommandSpec {
        let shard = CommandSpec.Argument("shard", .number(0...UInt64(Limits.shards - 1)))
        var spec = CommandSpec(
            name, [shard, .init("user", .user)] + more, role: .operator, reply: .custom,
            route: .custom, effect: effect, help: "", replyHelp: "")
        spec.isInternal = true
        spec.locate = { given, shards in ShardID(Int(given.number("shard") ?? 0) % shards) }
        return spec
    }
}

/// What shards know about a user that the store does not.
public struct UserSurvey: Equatable, Sendable {
    /// More obstacles are left out.
    public static let obstacleLimit = 20

    /// Why the user cannot be erased now.
    public var obstacles: [String]
    /// Blocks, mutes and bans, each as a map.
    public var facts: [Value]

    public init(obstacles: [String] = [], facts: [Value] = []) {
        self.obstacles = Array(obstacles.prefix(Self.obstacleLimit))
        self.facts = facts
    }

    public var value: Value { .array([.array(obstacles.map(Value.text)), .array(facts)]) }

    /// Nil if the value is malformed.
    public init?(_ value: Value) {
        guard case .array(let parts) = value, parts.count == 2, case .array(let texts) = parts[0],
            case .array(let facts) = parts[1]
        else { return nil }
        let obstacles = texts.compactMap { if case .text(let text) = $0 { text } else { nil } }
        self.init(obstacles: obstacles, facts: facts)
    }
}

/// A state machine that holds users' ids.
public protocol ErasingMachine: ShardStateMachine, ~Copyable {
    /// The type of the record that holds an `Erasure`.
    static var erasureRecord: UInt8 { get }

    /// O(the shard's state), as is applying the record.
    func survey(_ user: UserName, _ step: ShardStep) -> UserSurvey
}

extension ErasingMachine where Self: ~Copyable {
    /// Executes either of `Erasure`'s commands.
    public mutating func surveyOrErase(_ command: Command, isErasing: Bool, _ step: inout ShardStep)
    {
        let id = command.arguments["user"] ?? []
        guard let user = id.withUnsafeBytes({ UserName($0) }) else {
            return step.fail(command.ticket, .badArgument, UserName.rule)
        }
        let found = survey(user, step)
        if isErasing, found.obstacles.isEmpty {
            guard let erasure = Erasure(user: id, pseudonym: command.arguments["pseudonym"] ?? [])
            else { return step.fail(command.ticket, .badArgument, "the pseudonym is malformed") }
            guard step.maySend, !step.isDiskFull else {
                let text = "the disk or the outbox of shard \(step.shard) is full"
                return step.fail(command.ticket, .tryAgain, text)
            }
            commit(Self.erasureRecord, &step, write: erasure.write)
        }
        step.reply(command.ticket, found.value)
    }
}

extension UserName {
    /// The canonical form, as UTF-8.
    public var idBytes: [UInt8] { Array(description.utf8) }
}
