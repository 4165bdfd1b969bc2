import DownpourClient
import RouteTestSupport
import Testing

@testable import EdgeAdmin

@Suite("The admin API's clock")
struct AdminClockTests {
    @Test("a single node follows its wall clock, and its status says so too")
    func show() async throws {
        try await withAdmin { admin in
            let clock = try await admin.call("GET /v1/clock")
            #expect(clock["source"] == .text("wall_clock"))
            #expect(clock["offsetMs"] == .integer(0))
            #expect(clock["shardsAhead"] == .integer(0))
            let status = try await admin.call("GET /v1/status")
            #expect(status["clock"]?["source"] == .text("wall_clock"))
        }
    }

    @Test("a clock is not accepted without the caller's time, or against it, unless by force")
    func guards() async throws {
        try await withAdmin { admin in
            let route = "POST /v1/clock/accept"
            for body in ["{}", #"{"now":-1}"#, #"{"now":"soon"}"#, #"{"force":"yes"}"#] {
                #expect(try await admin.send(route, body).status == 400, "\(body)")
            }
            let far = try await admin.send(route, #"{"now":1600000000000}"#)
            #expect((far.status, far.problem) == (409, "doubtful-clock"))
            let forced = try await admin.call(route, #"{"force":true}"#)
            #expect(forced["outcome"] == .text("accepted"))
        }
    }
}
