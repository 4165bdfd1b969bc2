import EdgeTypes

/// The demo's simulated viewers, each of which starts on its user's node.
struct DemoAudience: Sendable {
    let viewers: [DemoViewer]

    private static let names = [
        "Mei", "Arjun", "小雨", "Sofia", "Kenji", "Amara", "阿杰", "Lucas", "Noor", "Hana", "Mateo",
        "Zoë",
    ]
    private static let remarks = [
        "Hello from Hangzhou!", "Happy New Year, everyone", "新年快乐!", "When is the next rain?",
        "My thumbs are ready", "Those lanterns are beautiful", "恭喜发财", "Good luck, all!",
        "Watching from Lisbon", "Is the tea set still there?", "One more rain, please",
        "First time here, this is fun",
    ]

    /// Connects `count` viewers, whose user ids are text. They stay until `leave()`.
    ///
    /// - Parameter reaction: the time that the viewer with a given number takes to grab.
    init(count: Int, on cluster: DemoCluster, reaction: (Int) -> Duration?) {
        let (venue, routes) = (cluster.venue(room: DemoRoom.id), cluster.routes())
        viewers = (0..<count).map { number in
            let (round, place) = number.quotientAndRemainder(dividingBy: Self.names.count)
            let user = Self.names[place] + (round == 0 ? "" : "-\(round)")
            let ownNode = UserName(user).flatMap { routes?.node(of: $0) }
            return DemoViewer(
                user: user, firstNode: ownNode ?? number % venue.ports.count,
                reaction: reaction(number), venue: venue)
        }
        for viewer in viewers { Task { await viewer.run() } }
    }

    static func remark(_ number: Int) -> String { remarks[number % remarks.count] }

    func leave() async {
        for viewer in viewers { await viewer.leave() }
    }

    func states() async -> [DemoViewer.State] {
        var states: [DemoViewer.State] = []
        for viewer in viewers { states.append(await viewer.state) }
        return states
    }

    /// Waits until `condition` holds for every viewer, given its number and its state.
    ///
    /// - Returns: false if that did not happen within `limit`.
    @discardableResult
    func wait(
        upTo limit: Duration = .seconds(60), until condition: (Int, DemoViewer.State) -> Bool
    ) async throws -> Bool {
        let deadline = ContinuousClock.now + limit
        while await !states().enumerated().allSatisfy({ condition($0.offset, $0.element) }) {
            guard ContinuousClock.now < deadline else { return false }
            try await Task.sleep(for: .milliseconds(25))
        }
        return true
    }
}
