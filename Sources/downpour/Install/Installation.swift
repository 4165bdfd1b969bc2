import ArgumentParser
import CLIShared
import CLIStore
import CLITopology
import Foundation
import Rollout

/// One run of `install`. It reads the situation, does what the planner says, and reads again.
final class Installation {
    enum Job {
        case match
        case rotate(Rotation)
        case restore(backup: String)
    }

    let command: InstallCommand
    let folder: Folder
    var wanted: WantedFiles
    /// Saved only once the operator has agreed to the plan.
    var memo: Memo
    var backup: CheckedBackup?
    /// Both are from the last reading. The lists are by path, and empty if no node has replied.
    var survey: ClusterSurvey?
    var lists: [String: String] = [:]
    var mayFinishUpgrade = false
    /// Nil until the operator has agreed to a plan.
    private var agreed: [Step]?

    /// A cluster that is unhealthy for longer, after the last step, has another cause.
    private static let healthSeconds = 120

    init(_ command: InstallCommand, _ job: Job) throws {
        self.command = command
        folder = try Folder(command.folder)
        memo = try Memo(folder)
        wanted = try WantedFiles(folder, isTrial: command.dryRun)
        wanted.enter(folder)
        if wanted.secrets["DOWNPOUR_ADMIN_TOKEN_FILE"] != nil,
            (try? Secret.read("ADMIN_TOKEN")) == nil
        {
            throw stop(
                "the folder lacks the admin token; put it into secrets.env as DOWNPOUR_ADMIN_TOKEN, "
                    + "in place of DOWNPOUR_ADMIN_TOKEN_FILE", Exit.configuration)
        }
        switch job {
        case .match: break
        case .rotate(let rotation): try begin(rotation)
        case .restore(let path): try beginRestore(of: path)
        }
        if let restore = memo.restore, !restore.hasRecovered {
            backup = try openBackup(restore.backup)
        }
    }

    func run() async throws {
        var situation = try await read()
        // Finishing cannot be undone, so it is never a part of another job.
        mayFinishUpgrade = memo.holdsUpgrade && situation.forecast.steps.isEmpty
        situation.upgrade.mayFinish = mayFinishUpgrade
        var (recent, patience) = ([Step](), Patience())
        while true {
            try await agree(to: situation)
            switch situation.next {
            case .take(let step):
                recent = recent.suffix(3) + [step]
                guard recent != Array(repeating: step, count: 4) else {
                    throw stop("this step has no effect: \(step)", Exit.failed)
                }
                Console.say("\(step)")
                try await take(step)
                patience = Patience()
            case .wait: try await wait(in: situation, &patience)
            case .halt(let halt): throw failure(halt)
            case .done:
                Console.say("the machines match the folder")
                return try conclude()
            }
            situation = try await read()
        }
    }

    /// Shows the plan and asks. It does so again if the plan comes to stop a node that it did not.
    private func agree(to situation: Situation) async throws {
        let (steps, halt) = situation.forecast
        if let agreed {
            if let survey, memo.admins != survey.admins {
                try remember { $0.admins = survey.admins }
            }
            guard steps.contains(where: { $0.stopsNode && !agreed.contains($0) }) else { return }
            Console.say("the plan has changed")
        }
        if let survey, !survey.state.isApplied, !survey.changes.isEmpty {
            Console.say("changes to the topology:")
            for line in survey.changes { Console.say("  " + line) }
            let warnings = try? await survey.warnings(for: wanted.source)
            for line in warnings ?? [] { Console.say("! " + line) }
        }
        if !steps.isEmpty { Console.say("the plan:") }
        for (index, step) in steps.enumerated() { Console.say("  \(index + 1). \(step)") }
        if let halt { throw failure(halt) }
        if steps.contains(.restoreStore) { try checkStores() }
        if command.dryRun, !steps.isEmpty { throw Exit.failed }
        guard steps.isEmpty || command.yes || Console.confirms("Type yes to go on:") else {
            let what = agreed == nil ? "nothing was changed" : "stopped"
            throw stop("\(what); to go on without a question, add --yes", Exit.failed)
        }
        agreed = steps
        try remember { $0.admins = survey?.admins ?? $0.admins }
    }

    func remember(_ change: (inout Memo) -> Void) throws {
        change(&memo)
        if !command.dryRun { try memo.save(to: folder) }
    }

    private func failure(_ halt: Halt) -> ExitCode {
        guard case .silent = halt else { return stop("\(halt)", Exit.failed) }
        return stop("\(halt), and run this again", Exit.unreachable)
    }

    // MARK: Waiting

    /// The time since the last step, or since a wait has last come nearer to its end.
    private struct Patience {
        var since = ContinuousClock.now
        var shownAt = ContinuousClock.now
        var seen: Set<String> = []
    }

    /// Polls the cluster, and returns when the machines should be read again.
    private func wait(in start: Situation, _ patience: inout Patience) async throws {
        var situation = start
        for _ in 0..<30 {
            guard case .wait(let wait) = situation.next else { return }
            if patience.seen.insert(wait.progress).inserted { patience.since = .now }
            var (limit, lines) = (command.timeout, ["waiting for \(wait)"])
            switch wait {
            case .health: limit = command.dryRun ? 0 : min(limit, Self.healthSeconds)
            case .verdict: break
            case .processes, .reply, .joining, .moves:
                lines += situation.cluster?.obstacles().map { "  " + $0.text } ?? []
            }
            if ContinuousClock.now - patience.since >= .seconds(command.dryRun ? 0 : limit) {
                if case .health = wait { try conclude() }
                throw giveUp(wait, lines.joined(separator: "\n"))
            }
            if ContinuousClock.now - patience.shownAt >= .seconds(10) {
                Console.note(lines.joined(separator: "\n"))
                patience.shownAt = .now
            }
            try await Task.sleep(for: .milliseconds(500))
            if case .processes = wait { return }
            situation.cluster = try await readCluster(situation.machines)
        }
    }

    private func giveUp(_ wait: Wait, _ text: String) -> ExitCode {
        switch wait {
        case .health:
            stop("the machines match the folder, but gave up \(text)", Exit.failed)
        case .reply:
            stop(
                "gave up \(text). Check the way to the admin ports, and that the nodes have the "
                    + "folder's admin token and authority; then run this again", Exit.tryLater)
        case .processes, .joining:
            stop(
                "gave up \(text)\nSee `journalctl -u 'downpour@*'` there, and run this again",
                Exit.tryLater)
        case .moves, .verdict: stop("gave up \(text)\nRun this again to go on", Exit.tryLater)
        }
    }

    // MARK: The end

    func advise(_ line: String) throws {
        if !memo.advice.contains(line) { try remember { $0.advice.append(line) } }
    }

    private func conclude() throws {
        let pin = wanted.secrets["DOWNPOUR_PROTOCOL"]
        var advice = memo.advice
        if let pin {
            advice.append(
                "the nodes keep to protocol \(pin), so the way back is open. When you are "
                    + "satisfied, run this again to finish the upgrade")
        }
        if folder.has(Self.nextAuthority) {
            advice.append(
                "give \(folder.path)/tls/cluster-ca.pem to all back ends and browsers. Then run "
                    + "`install rotate authority` again, which switches to the new authority")
        }
        for line in advice + (survey?.followUps ?? []) { Console.say("next: " + line) }
        try remember { $0 = Memo(admins: $0.admins, holdsUpgrade: pin != nil) }
    }
}

extension Step {
    fileprivate var stopsNode: Bool {
        switch self {
        case .restart, .retire: true
        case .pinProtocol, .copyFiles, .reload, .start, .applyTopology, .renewLists, .rotate,
            .finishUpgrade, .restoreStore, .restoreData, .recover:
            false
        }
    }
}

extension Wait {
    /// Takes a new value only when the wait comes nearer to its end, or has another cause.
    fileprivate var progress: String {
        switch self {
        case .verdict(let problems), .health(let problems):
            problems.map { $0.kind == "shards_short" ? $0.text : $0.kind }.joined(separator: " ")
        case .processes, .reply, .joining, .moves: description
        }
    }
}
