import EdgeMemory
import EdgeTypes
import Logging
import Synchronization

/// Writes one log line for each action of an operator, up to a rate. From any thread.
///
/// Each kind of action has its own rate, so a back end that creates thousands of rains a second
/// cannot hide the closing of one. All failed actions share one more.
package final class OperatorLog: Sendable {
    /// Who did it, and to what. None of it is a secret; all of it may be a client's text.
    package struct Details {
        var listener: String
        var actor: String
        var peer: String
        var subject: String
        /// The user or the message, if the subject is their room.
        var target: String
        /// The amount of an action that moves money, and who gets it.
        package var fen = ""
        package var payee = ""
        /// Of a request above a daily limit, and of its approval.
        package var reason = ""
        package var approval = ""
        package var approver = ""

        package init(listener: String, actor: String, peer: String, subject: String, target: String)
        {
            self.listener = listener
            self.actor = actor
            self.peer = peer
            self.subject = subject
            self.target = target
        }
    }

    package struct Counters: Sendable {
        package var logged: UInt64 = 0
        package var omitted: UInt64 = 0
    }

    private struct Kind {
        var bucket: TokenBucket
        /// Actions that were left out since the last line.
        var omitted = 0
    }

    private struct State {
        var kinds: [String: Kind] = [:]
        var counters = Counters()
    }

    private static let rate = RateLimit(perSecond: 50, burst: 500)
    /// Further kinds share the rate of failed actions.
    private static let kindLimit = 256
    private let state = Mutex(State())
    private let log: Logger

    init(_ log: Logger) { self.log = log }

    package var counters: Counters { state.withLock { $0.counters } }

    /// - Parameters:
    ///   - isRated: false for a person's action, which is never left out.
    ///   - details: called only if the line is written.
    package func record(
        _ action: String, result: String, isError: Bool, isRated: Bool = true,
        details: () -> Details
    ) {
        guard log.logLevel <= .notice, let omitted = admit(isError ? "" : action, isRated: isRated)
        else { return }
        let details = details()
        let fields = [
            "action": action, "result": result, "listener": details.listener,
            "actor": details.actor, "peer": details.peer, "subject": details.subject,
            "target": details.target, "omitted": omitted > 0 ? String(omitted) : "",
            "fen": details.fen, "payee": details.payee, "reason": details.reason,
            "approval": details.approval, "approver": details.approver,
        ]
        let metadata: Logger.Metadata = fields.compactMapValues { (text: String) in
            text.isEmpty ? nil : Logger.MetadataValue.stringConvertible(ClientText(text: text))
        }
        log.notice("operator action", metadata: metadata)
    }

    /// - Returns: how many of this kind were left out before it; nil if it is left out too.
    private func admit(_ name: String, isRated: Bool) -> Int? {
        let nowMs = Int64(monotonicNowNs() / 1_000_000)
        return state.withLock { (state: inout State) -> Int? in
            let key = state.kinds.count < Self.kindLimit || state.kinds[name] != nil ? name : ""
            var kind = state.kinds[key] ?? Kind(bucket: TokenBucket(Self.rate, nowMs: nowMs))
            let omitted = kind.omitted
            let isAdmitted = !isRated || kind.bucket.take(Self.rate, nowMs: nowMs) == 0
            kind.omitted = isAdmitted ? 0 : omitted + 1
            state.kinds[key] = kind
            if isAdmitted { state.counters.logged += 1 } else { state.counters.omitted += 1 }
            return isAdmitted ? omitted : nil
        }
    }
}

/// A value in the log that a client may have chosen. The text format quotes it unless it is one
/// plain word, so it cannot pass for another field or line, or control a terminal.
package struct ClientText: CustomStringConvertible, Sendable {
    let text: String

    /// A value as it was given, for the JSON format, which does its own escaping.
    package static func unquoted(_ value: Logger.MetadataValue) -> String {
        if case .stringConvertible(let given) = value, let client = given as? ClientText {
            return client.text
        }
        return "\(value)"
    }

    package var description: String {
        if text.utf8.allSatisfy(Self.isPlain) { return text }
        var quoted = "\""
        for scalar in text.unicodeScalars {
            switch scalar.properties.generalCategory {
            case .control, .format, .lineSeparator, .paragraphSeparator:
                quoted += "\\u{\(String(scalar.value, radix: 16))}"
            default:
                if scalar == "\"" || scalar == "\\" { quoted += "\\" }
                quoted.unicodeScalars.append(scalar)
            }
        }
        return quoted + "\""
    }

    /// Letters, digits and `- . / : @ _`.
    private static func isPlain(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x2d...0x3a, 0x40...0x5a, 0x5f, 0x61...0x7a: true
        default: false
        }
    }
}
