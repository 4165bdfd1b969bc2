import Authentication
import Coordinator
import EdgeMachine
import EdgeServer
import EdgeTypes
import NodeRuntime

/// The cluster's record of one account's sessions: a distributed lock for each of its places.
///
/// A lock's name and owner are digests that include the `SessionSecret` and the password's hash. So a
/// client that may take locks can neither find a session nor make one, and a new password ends the
/// sessions of the old.
struct SessionLocks: Sendable {
    /// The shard of a lock gives no reply in time, or rejects the command.
    struct Unavailable: Error {}

    /// An account's oldest session gives way.
    static let places = 16

    let runner: NodeRunner
    let account: AdminAccount
    /// How long it waits for each reply.
    var patienceMs: Int64 = 5_000

    /// The same on every node that has the account's line.
    func name(of place: Int) -> String { "session:" + digest(of: "place \(place)") }

    func digest(of text: String) -> String {
        let signed = "\(account.name)\n\(account.password.text)\n\(text)"
        return Digest.id(of: SessionSecret.of(runner) + signed.utf8)
    }

    /// A free place, or else that of the session that ends first.
    func nextPlace() async -> (place: Int, isFree: Bool)? {
        await withTaskGroup(of: (place: Int, endMs: UnixMs?).self) { group in
            for place in 0..<Self.places {
                group.addTask {
                    (place, try? await ask("lock.info", place).fields().number("expires"))
                }
            }
            var best: (endMs: UnixMs, place: Int)?
            for await (place, endMs) in group {
                if let endMs, (endMs, place) < best ?? (.max, 0) { best = (endMs, place) }
            }
            return best.map { ($0.place, $0.endMs == 0) }
        }
    }

    /// - Returns: false if another sign-in has just taken the place.
    func begin(_ token: String, at place: Int, isFree: Bool, seconds: Int64) async throws -> Bool {
        if !isFree { try await end(place) }
        let reply = try await ask("lock.acquire", place, [digest(of: token), "\(seconds * 1_000)"])
        return try reply.fields().text("outcome") != "busy"
    }

    func isHeld(by token: String, at place: Int) async throws -> Bool {
        try await ask("lock.info", place).fields().text("owner") == digest(of: token)
    }

    func end(_ place: Int) async throws { _ = try await ask("lock.break", place) }

    private func ask(_ verb: String, _ place: Int, _ rest: [String] = []) async throws -> CoreAnswer
    {
        let words = ([name(of: place)] + rest).map { Array($0.utf8) }
        guard let command = DomainCommands.all.first(where: { $0.spec.name == verb }),
            let arguments = try? CommandArguments(command.spec, words: words)
        else { preconditionFailure("\(verb) does not take a session's arguments") }
        // Not a task group, which would wait for a command that cannot be cancelled.
        let (replies, first) = AsyncStream<CoreAnswer>.makeStream()
        Task {
            first.yield(await runner.loops[0].ask(command, arguments).named(as: command.spec.reply))
        }
        let timer = Task {
            try await Task.sleep(for: .milliseconds(patienceMs))
            first.finish()
        }
        defer { timer.cancel() }
        for await reply in replies {
            if case .error = reply { break }
            return reply
        }
        throw Unavailable()
    }
}
