import EdgeBus
import EdgeServer
import EdgeStores
import EdgeTypes
import EventDelivery
import EventQueues
import EventRuntime
import Logging
import NIOCore
import Sinks

/// Connects the delivery of events to the rest of the node.
extension NodeRunner {
    /// Nil without a store.
    static func eventFeed(
        _ options: NodeOptions, loops: any EventLoopGroup, _ time: NodeTime, _ log: Logger
    ) throws -> EventFeed? {
        guard let store = try storeURL(options) else { return nil }
        var settings = EventHub.Settings(shards: options.shards, cores: options.cores)
        settings.node = options.cluster?.own ?? 0
        settings.isReplicated = options.cluster?.replicas != nil
        if !options.isStoreShared, let plan = options.cluster {
            let own = plan.owners.indices.filter { Int(plan.owners[$0]) == plan.own }
            settings.ownShards = Set(own.map { ShardID($0) })
        }
        settings.written = options.extraEvents
        settings.ringBytes = options.eventMemoryBytes
        settings.deadLimit = options.sinks.deadLimit
        let service = EventService(settings, loops: loops, store: store, time: time, log: log)
        return EventFeed(store, service: service, time: time, written: options.extraEvents)
    }

    package var eventService: EventService? { eventFeed?.service }

    func startEvents() async {
        let own = options.cluster?.own ?? 0
        var node = EventService.Node()
        node.installation = { [installation] in installation.agreed }
        node.peers = { [weak shared] in shared?.cluster?.runningPeers ?? [] }
        node.planned = { [weak shared] in shared?.cluster?.plannedNodes ?? [] }
        node.holders = { [weak shared] in shared?.cluster?.holders(of: $0) ?? [own] }
        node.send = { [weak self] in self?.loops[0].send(events: $0, to: $1) }
        node.capture = { [weak self] in for loop in self?.loops ?? [] { loop.capture($0) } }
        node.reconciler = reconciler
        eventService?.attach(node)
        eventFeed?.attach(reconciler)
        await sinks.start()
    }

    /// Fixes the time from which on events have a unique `webhook-id`, in a store of release 0.8.0 or
    /// earlier. A new installation has done so when it first opened its store.
    func beginUniqueWebhookIDs() async {
        guard let store = try? Self.storeURL(options) else { return }
        var pause = Duration.milliseconds(100)
        repeat {
            if webhookIDs.ids != nil { return }
            // Another node's clock, which has stamped events with the earlier header, may be ahead.
            let fromMs =
                options.cluster == nil
                ? shared.settings.profile.startedMs : shared.settings.clock().wallMs + 5_000
            do {
                // The reconciler creates the store, and warns of one that fails.
                guard installation.agreed != nil else { continue }
                try reconciler?.checkBreaker()
                try await BackgroundThread.run { [webhookIDs] in
                    try webhookIDs.agree(with: store.open(), proposal: fromMs)
                }
            } catch {
                pause = min(pause * 2, .seconds(2))
            }
        } while (try? await Task.sleep(for: pause)) != nil
    }

    /// True if a group or a sink has this name, and the nodes save its progress lazily.
    package func isDeliveredFromMemory(_ name: String) async -> Bool {
        let isKnown: Bool? = await eventService?.call { hub, done in
            done(hub.terms(of: .group(name)) != nil || hub.terms(of: .sink(name)) != nil)
        }
        return isKnown == true
    }

    /// Tells the primaries that an operator has changed a queue's rows in the store, or that an erasure
    /// has changed texts there. They would otherwise notice within seconds.
    package func announceEventChange(of name: String? = nil) async {
        let names: [QueueName] = name.map { [.group($0), .sink($0)] } ?? []
        _ = await eventService?.call { $0.announce(names, then: $1) }
    }
}
