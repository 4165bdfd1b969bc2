import EdgeMachine
import EdgeTypes
import Inboxes
import Rooms
import Wallets

/// Surveys every shard for a user and, if none has an obstacle, erases the user from each.
///
/// Its reply is the sum of the `UserSurvey`s. Shards are asked one at a time, because each scans its
/// state. An obstacle that arises after the survey stops the erasure part of the way.
public struct UserErase: Procedure {
    private static let surveys = [
        WalletCommand.survey.declared, GiftCommand.survey.declared, InboxCommand.survey.declared,
    ]
    private static let erasures = [
        WalletCommand.erase.declared, GiftCommand.erase.declared, InboxCommand.erase.declared,
    ]

    private let user: UserName
    private let pseudonym: UserName?
    private let shards: Int
    private var isErasing = false
    /// Counts through the domains, and through the shards within each.
    private var position = 0
    private var found = UserSurvey()

    /// - Parameter pseudonym: nil for the survey alone.
    public init(_ user: UserName, pseudonym: UserName?, shards: Int) {
        self.user = user
        self.pseudonym = pseudonym
        self.shards = shards
    }

    public func start() -> ProcedureStep { command }

    public mutating func resume(with answer: CoreAnswer) -> ProcedureStep {
        guard case .body(let value) = answer else { return .reply(answer) }
        guard let survey = UserSurvey(value) else {
            return .reply(.error(.unknown, "the reply of shard \(position % shards) is malformed"))
        }
        found = UserSurvey(
            obstacles: found.obstacles + survey.obstacles,
            facts: isErasing ? found.facts : found.facts + survey.facts)
        position += 1
        if isErasing, !found.obstacles.isEmpty { return .reply(.body(found.value)) }
        if position < shards * Self.surveys.count { return command }
        guard !isErasing, pseudonym != nil, found.obstacles.isEmpty else {
            return .reply(.body(found.value))
        }
        (isErasing, position) = (true, 0)
        return command
    }

    private var command: ProcedureStep {
        var given = ["shard": Array(String(position % shards).utf8), "user": user.idBytes]
        if isErasing { given["pseudonym"] = pseudonym?.idBytes }
        return .send((isErasing ? Self.erasures : Self.surveys)[position / shards], given)
    }
}
