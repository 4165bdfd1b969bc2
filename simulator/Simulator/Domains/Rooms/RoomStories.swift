/// Runs each `RoomStory` once at a random time of the faults, and its check after they have healed.
final class RoomStories {
    private unowned let rooms: RoomSimulation
    /// The stories that are acting or checking, by number.
    private var running: [Int: (story: RoomStory, name: String)] = [:]
    private var checks: [() -> Void] = []

    init(_ rooms: RoomSimulation) { self.rooms = rooms }

    /// The name of a story that has not finished. One that a loss has damaged may never do so.
    var unfinished: String? {
        running.filter { !$0.value.story.isDamaged }.min { $0.key < $1.key }?.value.name
    }

    func start() {
        let scenario = rooms.world.scenario
        let spanNs = max(scenario.crowdEndNs, scenario.faultsEndNs, scenario.opensNs + 1)
        for (number, plot) in RoomStory.Plot.all.enumerated() {
            let story = RoomStory(rooms: rooms, number: number, plot: plot)
            running[number] = (story, "\(plot)")
            let atNs = scenario.opensNs + rooms.below(spanNs - scenario.opensNs)
            rooms.schedule("a story begins", number, atNs: atNs, story.act)
        }
    }

    /// The story has made its changes. `check` must call `checked` when it has seen them.
    func acted(_ story: RoomStory, check: @escaping () -> Void) {
        running[story.number] = nil
        checks.append { [unowned self] in
            running[story.number] = (story, "the check of \(story.plot)")
            check()
        }
    }

    func checked(_ story: RoomStory) {
        running[story.number] = nil
        rooms.report.stories += 1
    }

    /// Starts the checks that have not been started yet.
    func check() {
        let due = checks
        checks = []
        for check in due { check() }
    }
}
