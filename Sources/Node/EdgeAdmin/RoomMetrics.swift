import EdgeServer
import NIOCore
import NodeRuntime
import Rooms

/// What rooms count, as metrics. Each is the sum over the node's event loops.
extension MetricsText {
    static func addRooms(_ runner: NodeRunner, _ page: inout Page) async throws {
        var loops: [(core: RoomCounters, bus: RoomBusCounters)] = []
        for loop in runner.loops {
            let counted = loop.eventLoop.submit {
                loop.startedRooms.map { ($0.counters, $0.bus) }
            }
            if let counted = try await counted.get() { loops.append(counted) }
        }
        func gauge(_ name: String, _ help: String, _ value: (RoomCounters) -> Int) {
            page.add(name, "gauge", help, "", Double(loops.reduce(0) { $0 + value($1.core) }))
        }
        func counter(
            _ name: String, _ help: String, labels: String = "",
            _ value: ((core: RoomCounters, bus: RoomBusCounters)) -> UInt64
        ) {
            page.add(name, "counter", help, labels, Double(loops.reduce(0) { $0 + value($1) }))
        }
        gauge("downpour_room_connections", "Open WebSocket connections.", \.connections)
        gauge("downpour_rooms", "Rooms whose home is this node.", \.rooms)
        gauge(
            "downpour_room_chat_keys", "Keys of recent chat that this node's rooms remember.",
            \.chatKeys)
        gauge(
            "downpour_room_subscriptions", "Subscriptions of this node's viewers.", \.subscriptions)
        counter(
            "downpour_room_deliveries_total", "Publications written to viewers.", \.core.deliveries)
        counter(
            "downpour_room_sent_bytes_total", "Bytes of messages to viewers, after compression.",
            \.core.sentBytes)
        counter("downpour_room_events_total", "Events of the rooms of this node.", \.core.events)
        counter(
            "downpour_room_chat_total", "Chat messages accepted by the rooms of this node.",
            \.core.chatAccepted)
        counter(
            "downpour_room_chat_sampled_total",
            "Accepted chat messages that only their sender saw.",
            \.core.chatSampled)
        counter(
            "downpour_room_chat_dropped_total", "Chat messages that a slow reader did not get.",
            \.core.chatDropped)
        counter(
            "downpour_room_slow_readers_total",
            "Subscriptions and connections ended because the viewer did not read.",
            \.core.slowReaders)
        counter(
            "downpour_room_banned_messages_total", "Messages that contained a banned word.",
            \.core.bannedMessages)
        counter(
            "downpour_room_chat_unstored_total",
            "Accepted chat messages that the store will not get.",
            \.core.chatUnstored)
        counter(
            "downpour_room_list_refreshes_total",
            "Pages of the live list that were fetched because it had changed.", \.core.listRefreshes
        )
        counter(
            "downpour_inbox_messages_total", "Messages that entered the inboxes of this node.",
            \.core.inboxMessages)
        counter(
            "downpour_inbox_resends_total", "Messages sent again for lack of an acknowledgement.",
            \.core.inboxResends)
        let reviews = ("downpour_room_reviews_total", "Chat messages by their review's verdict.")
        counter(reviews.0, reviews.1, labels: "verdict=\"passed\"", \.core.reviewPassed)
        counter(reviews.0, reviews.1, labels: "verdict=\"refused\"", \.core.reviewRefused)
        counter(reviews.0, reviews.1, labels: "verdict=\"missing\"", \.core.reviewMissing)
        gauge(
            "downpour_room_reviews_waiting", "Chat messages that await a verdict.", \.reviewWaiting)
        counter(
            "downpour_room_unreviewed_total", "Delivered messages whose review was given up.",
            \.core.unreviewed)
        gauge(
            "downpour_room_barred_senders", "Mutes and bans that can stop direct messages.",
            \.barredSenders)
        counter(
            "downpour_room_shed_calls_total", "Calls rejected because too many viewers made them.",
            \.core.shedCalls)
        counter(
            "downpour_room_store_queries_total", "Queries of the store for chat and inboxes.",
            \.core.storeQueries)
        counter(
            "downpour_room_reports_total", "Reports of viewers and likes to the rooms' homes.",
            \.core.reports)
        gauge(
            "downpour_room_gathered_calls", "Calls that wait for the beat of their room.",
            \.gathered)
        let (sent, received) = ("direction=\"sent\"", "direction=\"received\"")
        let batches = ("downpour_room_bus_batches_total", "Batches from a room's home to a node.")
        counter(batches.0, batches.1, labels: sent, \.bus.batchesSent)
        counter(batches.0, batches.1, labels: received, \.bus.batchesReceived)
        let direct = (
            "downpour_user_bus_deliveries_total", "Messages to a node that holds the user."
        )
        counter(direct.0, direct.1, labels: sent, \.bus.deliveriesSent)
        counter(direct.0, direct.1, labels: received, \.bus.deliveriesReceived)
        counter(
            "downpour_room_bus_undeliverable_total",
            "Room messages not sent because a node's link was down or full.", \.bus.undeliverable)
    }
}
