import DownpourClient
import NodeRuntime
import RouteTestSupport
import Testing

@testable import EdgeAdmin

@Suite("Pausing and resuming a show through the admin API")
struct ShowControlTests {
    /// Creates a rain in the room `gala`.
    private func rain(_ id: String, _ more: String = "", _ admin: RouteClient) async throws {
        try await admin.call(
            "POST /v1/rains", #"{"id":"\#(id)","amount":500,"count":5,"attach":"gala"\#(more)}"#)
    }

    private func detach(_ id: String, _ admin: RouteClient) async throws {
        try await admin.call("POST /v1/rooms/gala/detach", #"{"kind":"rain","id":"\#(id)"}"#)
    }

    private func column(_ key: String, of reply: JSON) -> [JSON?] {
        (reply["pools"]?.elements ?? []).map { $0[key] }
    }

    @Test("a pool that was taken out of the room is paused too, and resumed with the show")
    func removed() async throws {
        try await withAdmin { admin in
            try await rain("out", "", admin)
            try await admin.call("POST /v1/stock", #"{"sku":"tea","units":5,"attach":"gala"}"#)
            try await detach("out", admin)
            let paused = try await admin.call("POST /v1/shows/gala/pause")
            #expect(column("id", of: paused) == [.text("tea"), .text("out")])
            #expect(try await admin.call("GET /v1/rains/out")["state"] == .text("paused"))
            try await admin.call("POST /v1/shows/gala/resume")
            #expect(try await admin.call("GET /v1/rains/out")["state"] == .text("open"))
        }
    }

    @Test("a pool that a back end attaches during a pause waits, and is resumed with the show")
    func attachedByBackEnd() async throws {
        try await InProcessNode.with { _ in
        } _: { node in
            let admin = RouteClient(AdminServer.responder(node.runner))
            try await rain("first", "", admin)
            try await admin.call("POST /v1/shows/gala/pause")
            try await rain("second", "", admin)
            for id in ["late", "over"] {
                try await admin.call("POST /v1/stock", #"{"sku":"\#(id)","units":5}"#)
            }
            try await admin.call("POST /v1/stock/over/close")
            let edge = try DownpourClient(.init(nodes: [node.respAddress]))
            for id in ["late", "late", "over"] {
                try await edge.call(.roomAttach("gala", .stock(id)))
            }
            await edge.close()
            for state in ["paused", "open"] {
                for path in ["rains/second", "stock/late"] {
                    #expect(try await admin.call("GET /v1/\(path)")["state"] == .text(state))
                }
                try await admin.call("POST /v1/shows/gala/resume")
            }
        }
    }

    @Test("a pool that two shows share runs again only with the last of them")
    func shared() async throws {
        try await withAdmin { admin in
            try await rain("both", "", admin)
            try await admin.call("POST /v1/rooms/side/attach", #"{"kind":"rain","id":"both"}"#)
            for room in ["gala", "side"] { try await admin.call("POST /v1/shows/\(room)/pause") }
            let first = try await admin.call("POST /v1/shows/gala/resume")
            #expect(column("effect", of: first) == [.text("not-yours")])
            #expect(try await admin.send("POST /v1/rains/both/resume").status == 400)
            #expect(try await admin.call("GET /v1/rains/both")["state"] == .text("paused"))
            try await admin.call("POST /v1/shows/side/resume")
            #expect(try await admin.call("GET /v1/rains/both")["state"] == .text("open"))
        }
    }

    @Test("a pause also holds a successor and a paused pool that joins, until the broadcast ends")
    func held() async throws {
        try await withAdmin { admin in
            try await admin.call("POST /v1/rooms/gala/open", #"{"host":"7"}"#)
            try await rain("old", #","opens":"+1h""#, admin)
            try await admin.call("POST /v1/rains", #"{"id":"late","amount":500,"count":5}"#)
            try await admin.call("POST /v1/rains/late/pause")
            try await admin.call("POST /v1/shows/gala/pause")
            try await admin.call("POST /v1/rains/old/replace", #"{"count":4}"#)
            try await admin.call("POST /v1/rooms/gala/attach", #"{"kind":"rain","id":"late"}"#)
            for status in [400, 200] {
                for id in ["old.fix", "late"] {
                    #expect(try await admin.send("POST /v1/rains/\(id)/resume").status == status)
                }
                _ = try await admin.send("POST /v1/rooms/gala/close")
            }
        }
    }

    @Test("a mistyped room is not found, but an empty show is", arguments: ["pause", "resume"])
    func mistyped(action: String) async throws {
        try await withAdmin { admin in
            #expect(try await admin.send("POST /v1/shows/gala/\(action)").status == 404)
            #expect(try await admin.send("GET /v1/shows/gala/plan?action=\(action)").status == 404)
            try await admin.call("POST /v1/rooms/gala/open", #"{"host":"7"}"#)
            #expect(try await admin.call("POST /v1/shows/gala/\(action)")["pools"] == .array([]))
        }
    }

    @Test("a shift moves a pool once, however often it is sent", arguments: ["pause", "resume"])
    func shift(action: String) async throws {
        try await withAdmin { admin in
            try await rain("late", #","opens":"+1h","closes":"+2h""#, admin)
            let path = "/v1/shows/gala/"
            if action == "resume" { try await admin.call("POST \(path)pause") }
            let planned = try await admin.call("GET \(path)plan?action=\(action)&shift=10m")
            #expect(column("shifted", of: planned) == [.bool(true)])
            for wrong in ["shift=10m", "shift=13h&request=a", "shift=soon&request=a"] {
                #expect(try await admin.send("POST \(path)\(action)?\(wrong)").status == 400)
            }
            for _ in 0..<2 {
                let reply = try await admin.call("POST \(path)\(action)?shift=10m&request=a")
                #expect(reply["complete"] == .bool(true))
                let rain = try await admin.call("GET /v1/rains/late")
                for key in ["opensAt", "closesAt"] {
                    #expect([rain[key]] == column(key, of: planned))
                }
            }
        }
    }
}
