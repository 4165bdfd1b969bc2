import ArgumentParser
import CLIInit
import CLIShared
import Foundation
import Pages
import Rollout

/// One function of machine.sh, to be run on a machine.
struct RemoteCall {
    enum Function: String {
        case surveyNode = "survey_node"
        case checkNode = "check_node"
        case installNode = "install_node"
        case reloadNode = "reload_node"
        case noteLoaded = "note_loaded"
        case startNode = "start_node"
        case restartNode = "restart_node"
        case retireNode = "retire_node"
        case fillNode = "fill_node"
        case surveyNginx = "survey_nginx"
        case installNginx = "install_nginx"
    }

    struct Outcome {
        let login: String
        let status: Int32
        let output: String
        let errors: String

        var isSilent: Bool { status == 255 }
    }

    let function: Function
    /// `USER@HOST`.
    let login: String
    var variables: [String: String] = [:]
    var files: [String: Data] = [:]
    /// A directory whose content the function reads.
    var stream: String?

    /// Each is a process with a connection.
    private static let mostAtOnce = 64

    /// Runs the calls at the same time, and captures what they print.
    static func outcomes(of calls: [RemoteCall], in folder: Folder) throws -> [Outcome] {
        var running: [(call: RemoteCall, directory: String, script: Script)] = []
        var outcomes: [Outcome] = []
        func finishOldest() throws {
            let (call, directory, script) = running.removeFirst()
            let status = script.wait()
            let (output, errors) = (
                try folder.text(directory + "/log.out"), try folder.text(directory + "/log.err")
            )
            outcomes.append(
                Outcome(login: call.login, status: status, output: output, errors: errors))
            try folder.remove(directory)
        }
        for (index, call) in calls.enumerated() {
            if running.count == mostAtOnce { try finishOldest() }
            let directory = ".work/call-\(index)"
            running.append((call, directory, try call.start(in: folder.path + "/" + directory)))
        }
        while !running.isEmpty { try finishOldest() }
        return outcomes
    }

    /// Runs the calls at the same time, passes on what they print, and ends the command if one fails.
    static func require(_ calls: [RemoteCall], in folder: Folder) throws {
        let outcomes = try outcomes(of: calls, in: folder)
        for outcome in outcomes {
            for line in outcome.output.split(whereSeparator: \.isNewline) {
                Console.say(String(line))
            }
            outcome.showErrors()
        }
        try outcomes.first { $0.status != 0 }?.require()
    }

    private func start(in directory: String) throws -> Script {
        var all = files
        all["machine.sh"] = Data(EmbeddedFile.example("machine.sh"))
        all["job"] = Data(EnvironmentFile(variables).text.utf8)
        for (name, content) in all {
            let file = URL(fileURLWithPath: directory + "/files/" + name)
            try attempt("write \(file.path)") {
                try FileManager.default.createDirectory(
                    at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
                try content.write(to: file)
            }
        }
        return try Script(
            [directory + "/files/machine.sh", "send", login, function.rawValue, stream ?? ""],
            output: directory + "/log")
    }
}

extension RemoteCall.Outcome {
    /// The `name=value` lines of a survey.
    var fields: [String: String] { EnvironmentFile(output).variables }

    func showErrors() {
        for line in errors.split(whereSeparator: \.isNewline) { Console.note(String(line)) }
    }

    func require() throws {
        guard status != 0 else { return }
        throw isSilent
            ? stop("\(Halt.silent(hosts: [login])), and run this again", Exit.unreachable)
            : stop("a step has failed on \(login); run this again to go on", ExitCode(status))
    }
}

extension WantedFiles.Node {
    func call(_ function: RemoteCall.Function, login: String) -> RemoteCall {
        var call = RemoteCall(function: function, login: login)
        call.variables = [
            "node": name, "data": dataDirectory, "digest": filesDigest, "loaded": reloadDigest,
        ]
        if function == .installNode || function == .checkNode { call.files = files }
        if function == .checkNode {
            call.files["variables"] = Data(EnvironmentFile(variables).text.utf8)
        }
        return call
    }
}

extension RemoteCall {
    /// - Parameter files: all of nginx's, by their names on its machine.
    init(_ function: Function, login: String, nginx files: [String: Data]) {
        self.init(function: function, login: login)
        variables["digest"] = WantedFiles.digest(files)
        variables["has_certificate"] = files["downpour.pem"].map { _ in "true" }
        if function == .installNginx { self.files = files }
    }
}
