import EdgeLedger
import EdgeReconciler

/// An event that is leased to a group's reader.
package struct DeliveredEvent: Sendable {
    enum Text: Sendable {
        case made(String)
        case unmade(RecentEvent, EventMaker)
    }

    package let entry: Int64
    let text: Text
    /// 1 for the event's first delivery to the group.
    package let number: Int

    /// The CloudEvent. That of a recent event is made by this call, on any thread, so the hub makes
    /// none for the readers of its own node.
    package var json: String {
        switch text {
        case .made(let json): json
        case .unmade(let event, let maker):
            CloudEvent.json(event.row(on: EntryID.shard(of: entry), maker))
        }
    }

    /// About the length of `json`.
    var bytes: Int {
        switch text {
        case .made(let json): json.utf8.count
        case .unmade(let event, _): event.textBytes
        }
    }
}

extension DeliveredEvent: Equatable {
    package init(entry: Int64, json: String, number: Int) {
        self.init(entry: entry, text: .made(json), number: number)
    }

    package static func == (one: Self, other: Self) -> Bool {
        (one.entry, one.number, one.json) == (other.entry, other.number, other.json)
    }
}
