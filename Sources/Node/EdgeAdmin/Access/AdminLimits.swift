import Authentication
import EdgeMachine
import EdgeServer
import EdgeTypes
import Foundation
import HTTPTypes
import NodeRuntime
import Pools
import Quantities
import Synchronization
import Wallets

/// Runs a person's command within the daily limit, or with a second person's approval.
///
/// The wallets' domain decides (`StaffCommand`). This type names the request, and reports a command
/// that has had no effect, so that it does not count.
struct AdminLimits {
    /// How a request is tied to its time and to its rain.
    struct Terms: OptionSet {
        let rawValue: UInt8

        /// Its effect depends on when it is carried out, so its approval lapses early.
        static let timely = Self(rawValue: 1)
        /// Other changes of its rain are free from the moment that it counts, so it stays counted
        /// even if it fails.
        static let lasting = Self(rawValue: 2)
        static let change: Self = [.timely, .lasting]
    }

    /// The outcomes of a copy of a request that has moved nothing.
    private static let idleOutcomes = ["insufficient", "repeat", "already", "voided", "returned"]

    let runner: NodeRunner

    init(_ runner: NodeRunner) { self.runner = runner }

    /// Nil for a token, and for a person without a limit.
    func limitFen() -> Fen? {
        guard let account = AdminCaller.current.account else { return nil }
        if let fen = account.limitFen { return fen == .max ? nil : fen }
        return AdminAccount.strictLimitFen
    }

    /// - Parameter rain: the rain that gets the money, if the command creates or replaces one.
    /// - Parameter amount: the most that the command may move; nil if it moves no money.
    /// - Parameter check: throws if the command would fail. It runs before an approval is asked for.
    func run(
        rain: Text64? = nil, terms: Terms = [], amount: () async throws -> Fen?,
        check: () async throws -> Void = {},
        _ command: () async throws -> CoreAnswer
    ) async throws -> CoreAnswer {
        guard let action = AdminAction.current, let account = AdminCaller.current.account,
            let limitFen = limitFen()
        else { return try await command() }
        guard let fen = try await amount(), fen > 0 else { return try await command() }
        let claimedFen = fen == AdminAmounts.unknownFen ? 0 : fen
        let (id, isCounted) = try await claim(
            claimedFen, for: rain, terms, by: account.name, limitFen: limitFen, action, check)
        if isCounted, terms.contains(.lasting) { return try await command() }
        let answer: CoreAnswer
        do { answer = try await command() } catch {
            _ = try? await ask(.staffRelease, ["id": id])
            throw error
        }
        if Self.isIdle(answer, of: action) { _ = try? await ask(.staffRelease, ["id": id]) }
        return answer
    }

    private static func isIdle(_ answer: CoreAnswer, of action: AdminAction) -> Bool {
        if case .error(let code, _) = answer { return code != .unknown }
        if case .outcome(let outcome) = answer { return idleOutcomes.contains("\(outcome)") }
        guard let fields = try? answer.fields() else { return false }
        let isSending = ["payout.create", "payment.refund", "refund.create"].contains(
            action.facts.withLock { $0.action })
        return idleOutcomes.contains(fields.text("outcome"))
            || (isSending && fields.text("state") == "failed")
    }

    /// - Parameter fen: 0 if it is not known, which always needs an approval.
    /// - Returns: the id under which the request counts.
    /// - Throws: if it needs an approval that it does not have.
    private func claim(
        _ fen: Fen, for rain: Text64?, _ terms: Terms, by person: String, limitFen: Fen,
        _ action: AdminAction,
        _ check: () async throws -> Void
    )
        async throws -> (id: String, isCounted: Bool)
    {
        func header(_ name: String) -> String {
            HTTPField.Name(name).flatMap { action.request.headerFields[$0] } ?? ""
        }
        let body = action.body.withLock { $0 }
        let call = JSONText.of(
            .map([
                .init("method", .text(action.request.method.rawValue)),
                .init("path", .text(action.request.path ?? "")),
                .init("key", .text(header("Idempotency-Key"))),
                .init("body", .text(String(decoding: body, as: UTF8.self))),
            ]))
        let reason = (header("X-Reason").removingPercentEncoding ?? header("X-Reason"))
            .trimmingCharacters(in: .whitespacesAndNewlines)
        var given = [
            "id": Digest.id(of: Array("\(person):\(call)".utf8) + body),
            "person": person, "action": action.facts.withLock { $0.action }, "fen": "\(fen)",
            "limit": "\(limitFen)",
        ]
        given["rain"] = rain?.description
        if terms.contains(.timely) { given["within"] = "\(RainJudge.lateMs)" }
        var reply = try await ask(.staffClaim, given)
        if reply.text("state") == "over", fen > 0, fen <= limitFen,
            await releaseEmptyRains(of: person)
        {
            reply = try await ask(.staffClaim, given)
        }
        if ["over", "rejected"].contains(reply.text("state")), !reason.isEmpty {
            try await check()
            (given["reason"], given["call"]) = (reason, call)
            reply = try await ask(.staffClaim, given)
        }
        let (id, state) = (reply.text("id"), reply.text("state"))
        AdminAction.describe {
            ($0.fen, $0.approval) = ($0.fen ?? fen, state == "counted" ? "" : id)
            ($0.reason, $0.approver) = (reply.text("reason"), reply.text("approver"))
        }
        switch state {
        case "counted", "used": return (id, state == "counted")
        case "waiting":
            throw AdminProblem(
                status: .forbidden, code: "awaiting-approval",
                detail: "nothing was moved; once a second person has approved \(id), send the "
                    + "same request again")
        case "rejected":
            throw AdminProblem(
                status: .forbidden, code: "rejected",
                detail: "\(reply.text("approver")) has rejected this request: "
                    + reply.text("approver_reason"))
        default:
            let leftFen = max(0, limitFen - reply.number("used"))
            let excess =
                fen == 0
                ? "this may move more than" : "\(Money.text(fen)) exceed"
            throw AdminProblem(
                status: .forbidden, code: "over-limit",
                detail: "\(excess) the \(Money.text(leftFen)) that are left of "
                    + "the daily limit of \(person); to ask for an approval, send the same request "
                    + "with the header X-Reason")
        }
    }

    /// Empty arguments are left out.
    func ask(_ command: WalletCommand, _ given: [String: String]) async throws -> [String: Value] {
        let named = given.filter { !$0.value.isEmpty }.mapValues { Array($0.utf8) }
        let arguments: CommandArguments
        do { arguments = try CommandArguments(command.spec, named: named) } catch {
            throw AdminProblem.badRequest(error.description)
        }
        return try await runner.loops[0].ask(command.declared, arguments).fields()
    }
}

extension CoreAnswer {
    /// The fields of a map. Throws an error as the API's problem.
    func fields() throws -> [String: Value] {
        if case .error(let code, let detail) = self { throw AdminJSON.problem(code, detail) }
        guard case .body(.map(let fields)) = self else {
            throw AdminJSON.problem(.tryAgain, "cannot find what the request would move; try again")
        }
        return Dictionary(fields.map { ($0.key, $0.value) }) { first, _ in first }
    }
}

extension [String: Value] {
    /// Empty if the field is not a text.
    func text(_ key: String) -> String { if case .text(let text)? = self[key] { text } else { "" } }

    /// 0 if the field is not a number.
    func number(_ key: String) -> Int64 {
        if case .integer(let number)? = self[key] { number } else { 0 }
    }
}
