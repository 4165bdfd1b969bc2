import EdgeCluster
import EdgeServer
import EdgeTypes
import Hummingbird
import NodeBasics
import NodeRuntime
import Quantities

/// `/v1/clock`: this node's time, and an operator's word that its wall clock is right.
enum AdminClock {
    /// How far the caller's clock may be from the one that it accepts.
    private static let callerToleranceMs: Int64 = 60_000

    static func add(to router: RouterGroup<BasicRequestContext>, _ runner: NodeRunner) {
        router.get("v1/clock") { _, _ in
            AdminJSON.response(.map(fields(try await runner.clockReport(), runner)))
        }
        router.post("v1/clock/accept") { request, _ in
            let body = try await AdminBody(request, keys: ["now", "force"])
            let callerMs = try body.integer("now")
            let isForced = try body.flag("force")
            if !isForced { try check(runner.shared.time.status, callerMs: callerMs) }
            return AdminJSON.response(.map(try await accept(runner)))
        }
    }

    private static func check(_ status: ClockStatus, callerMs: Int64?) throws {
        guard let callerMs, (0...NodeClock.latestMs).contains(callerMs) else {
            throw AdminProblem.badRequest(
                "now must be the caller's time in Unix milliseconds, to check the node's clock by")
        }
        let differenceMs = abs(status.wallMs - callerMs)
        let objection: String
        if status.problem == .wrongClock || status.problem == .disagreement {
            objection = "witnesses contradict this node's clock"
        } else if differenceMs > callerToleranceMs {
            objection =
                "this node's clock differs from the caller's by "
                + Durations.text(ms: differenceMs, parts: 2)
        } else {
            return
        }
        throw AdminProblem(
            status: .conflict, code: "doubtful-clock",
            detail: objection + "; correct the clock that is wrong, or use force")
    }

    private static func accept(_ runner: NodeRunner) async throws -> [Value.Field] {
        let result: [Value.Field]
        switch runner.shared.time.accept() {
        case .accepted(let stepMs):
            result = [.init("outcome", .text("accepted")), .init("step_ms", .integer(stepMs))]
        case .contradicted:
            result = [.init("outcome", .text("contradicted")), .init("step_ms", .integer(0))]
        }
        // The loops set their shards back within a moment, and the reply should show that.
        var report = try await runner.clockReport()
        for _ in 0..<100 where report.shards.aheadCount > 0 && report.canSetShardsBack {
            try await Task.sleep(for: .milliseconds(20))
            report = try await runner.clockReport()
        }
        return result + fields(report, runner)
    }

    static func fields(_ report: ClockReport, _ runner: NodeRunner) -> [Value.Field] {
        let status = report.status
        let problem: Value = status.problem.map { Value.text($0.rawValue) } ?? .null
        let pending: Value = status.pendingStep.map { value(of: $0) } ?? .null
        let witnesses: [Value] = status.witnesses.map { value(of: $0) }
        return [
            .init("node", .text(runner.options.name)),
            .init("time_ms", .integer(status.timeMs)),
            .init("wall_ms", .integer(status.wallMs)),
            .init("offset_ms", .integer(status.offsetMs)),
            .init("source", .text(status.source.rawValue)),
            .init("confirmed", .boolean(status.isConfirmed)),
            .init("problem", problem),
            .init("witnesses", .array(witnesses)),
            .init("pending_step", pending),
            .init("log_ahead_ms", .integer(status.logAheadMs)),
            .init("shards_ahead", .integer(Int64(report.shards.aheadCount))),
            .init("shards_ahead_ms", .integer(report.shards.aheadMs)),
            .init("can_set_shards_back", .boolean(report.canSetShardsBack)),
        ]
    }

    private static func value(of witness: ClockStatus.Witness) -> Value {
        .map([
            .init("name", .text(witness.name)), .init("offset_ms", .integer(witness.offsetMs)),
            .init("round_trip_ms", .integer(witness.roundTripMs)),
            .init("age_ms", .integer(witness.ageMs)), .init("agrees", .boolean(witness.agrees)),
        ])
    }

    private static func value(of step: ClockStatus.PendingStep) -> Value {
        let wait: Value = step.followsInMs.map { Value.integer($0) } ?? .null
        return .map([.init("step_ms", .integer(step.stepMs)), .init("follows_in_ms", wait)])
    }

    /// The routes' part of the OpenAPI document, indented as entries of `paths`.
    static let contract = """
          /v1/clock:
            get:
              summary: This node's time, its witnesses, and its shards that are ahead.
              responses: {"200": {$ref: "#/components/responses/done"}}
          /v1/clock/accept:
            post:
              summary: Declares this node's wall clock right. It cannot be undone.
              requestBody:
                content:
                  application/json:
                    schema:
                      type: object
                      properties:
                        now:
                          type: integer
                          description: The caller's time. The node's clock must be within a minute.
                        force:
                          type: boolean
                          description: Needs no `now`, and ignores witnesses short of a majority.
              responses:
                "200": {$ref: "#/components/responses/done"}
                "400": {$ref: "#/components/responses/problem"}
                "409": {$ref: "#/components/responses/problem"}
        """
}
