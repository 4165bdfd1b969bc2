import EdgeStores
import EdgeTypes
import HTTPTypes
import NodeRuntime
import RoomTypes
import Rooms
import StoreQueries

/// A new pool's title and the room that announces it. They are part of the request that creates the
/// pool, so that they are not lost while it waits for an approval.
struct PoolDisplay {
    private let title: String
    private let room: RoomID?
    private let runner: NodeRunner

    init(_ body: AdminBody, _ runner: NodeRunner) throws {
        self.runner = runner
        title = try Self.newTitle(in: body, runner) ?? ""
        room = try AdminProblem.reading("attach") { try Self.room(in: body) }
    }

    private static func room(in body: AdminBody) throws -> RoomID? {
        guard let id = try body.text("attach") else { return nil }
        guard let room = RoomID(id.utf8) else {
            throw AdminProblem.badRequest("attach must be 1 to 64 of A-Z a-z 0-9 . _ : -")
        }
        return room
    }

    /// The title of a pool that is about to be created; nil if the body has none.
    static func newTitle(in body: AdminBody, _ runner: NodeRunner) throws -> String? {
        let title = try AdminProblem.reading("title") { try Self.title(in: body) }
        guard title.isEmpty || runner.history != nil else {
            throw AdminProblem.badRequest("a title needs a store, and this node has none")
                .at("title", .conflict)
        }
        return try body.text("title")
    }

    func apply(to pool: Text64, _ family: PoolFamily) async throws {
        let id = pool.description
        do {
            if let room {
                try await runner.ask(.attach(room, PoolName(family, id))).check()
            }
            guard !title.isEmpty else { return }
            try await Self.setTitle(title, of: id, family == .rain ? .rains : .stock, runner)
        } catch let problem as AdminProblem {
            throw Self.unfinished(id, problem)
        }
    }

    static func unfinished(_ id: String, _ problem: AdminProblem) -> AdminProblem {
        AdminJSON.problem(
            .unknown,
            "'\(id)' is created, but lacks its title or room (\(problem.detail)); repeat the request once that is put right"
        )
    }

    /// Empty if the body has none.
    static func title(in body: AdminBody) throws -> String {
        let title = try body.text("title") ?? ""
        try check(title, as: "a title")
        return title
    }

    static func check(_ text: String, as noun: String) throws {
        guard text.unicodeScalars.count <= PoolTitles.longest,
            !text.unicodeScalars.contains(where: { $0.properties.generalCategory == .control })
        else {
            throw AdminProblem.badRequest(
                "\(noun) is one line of up to \(PoolTitles.longest) characters")
        }
    }

    static func setTitle(
        _ title: String, of id: String, _ family: PoolSearch.Family, _ runner: NodeRunner
    ) async throws {
        let isSet = try await write(runner) { try PoolTitles.set(title, of: id, family, in: $0) }
        if isSet { return }
        throw AdminJSON.problem(
            .full, "the store has \(PoolTitles.limit) titles of open pools; empty one")
    }

    /// Runs a blocking change of the store.
    static func write<Result: Sendable>(
        _ runner: NodeRunner, _ change: @escaping @Sendable (StoreURL) throws -> Result
    ) async throws -> Result {
        guard let store = try NodeRunner.storeURL(runner.options) else {
            throw AdminProblem(
                status: .notFound, code: "no-store", detail: "this node has no store")
        }
        do { return try await BackgroundThread.run { try change(store) } } catch {
            throw AdminJSON.problem(.tryAgain, "\(error)")
        }
    }
}
