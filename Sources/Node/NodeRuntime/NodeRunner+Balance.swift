import EdgeServer
import EdgeTypes
import NIOCore
import RoomTypes
import Rooms

/// One node's part in `downpour cluster balance`.
extension NodeRunner {
    private static let balanceSteps = 10
    /// An event loop looks at this many viewers at a time, and serves its sockets in between.
    private static let slotsAtOnce = 1_024

    /// Moves viewers in steps over one round, and then counts those that are left.
    package func balanceViewers(_ order: ViewerBalance.Order) async throws -> ViewerBalance.Census {
        let begun = ContinuousClock.now
        func part(count: Int) -> ViewerBalance.Order {
            var part = order
            part.count = count
            part.olderThanMs += Int64((ContinuousClock.now - begun) / .milliseconds(1))
            return part
        }
        var moved = 0
        for step in 1...Self.balanceSteps where order.count > 0 {
            // A busy node moves fewer viewers instead of making the round longer.
            if ContinuousClock.now - begun >= .milliseconds(ViewerBalance.roundMs) { break }
            let due = (order.count * step + Self.balanceSteps - 1) / Self.balanceSteps - moved
            if due > 0 { moved += try await visitViewers(part(count: due), firstLoop: step).moved }
            try await Task.sleep(
                until: begun + .milliseconds(ViewerBalance.roundMs) * step / Self.balanceSteps)
        }
        var census = try await visitViewers(part(count: 0), firstLoop: 0)
        census.moved = moved
        return census
    }

    /// Estimates the viewers, and those who belong on another node; nil on a lone node.
    package func sampleViewers() async throws -> (all: Int, hopping: Int)? {
        guard let places = cluster?.view.viewerPlaces else { return nil }
        var sum = (all: 0, hopping: 0)
        for loop in loops {
            let sample = loop.eventLoop.submit { loop.startedRooms?.sampleViewers(places: places) }
            if let part = try await sample.get() {
                sum = (sum.all + part.all, sum.hopping + part.hopping)
            }
        }
        return sum
    }

    /// Ends early once the order's moves are made, so only an order without any counts all viewers.
    private func visitViewers(_ order: ViewerBalance.Order, firstLoop: Int) async throws
        -> ViewerBalance.Census
    {
        var census = ViewerBalance.Census()
        guard let cluster else { return census }
        let places = cluster.view.viewerPlaces
        census.region = cluster.plan.nodes[cluster.plan.own].region
        census.shards = places.count { $0 == .own }
        var rushing: Set<RoomID> = []
        for loop in loops {
            rushing.formUnion(try await loop.eventLoop.submit { loop.rooms.rushingRooms }.get())
        }
        for index in loops.indices {
            let loop = loops[(firstLoop + index) % loops.count]
            let end = try await loop.eventLoop.submit { loop.rooms.slotCount }.get()
            for first in stride(from: 0, to: end, by: Self.slotsAtOnce) {
                census = try await loop.eventLoop.submit { [census, rushing] in
                    loop.rooms.balance(
                        order, slots: first..<min(end, first + Self.slotsAtOnce), rushing: rushing,
                        places: places, adding: census)
                }.get()
                if order.count > 0, census.moved == order.count { return census }
            }
        }
        return census
    }
}
