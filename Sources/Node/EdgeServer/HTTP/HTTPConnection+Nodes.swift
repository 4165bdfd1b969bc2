import Authentication
import EdgeMemory
import EdgeTypes
import EdgeWire
import JSON
import Synchronization

/// `GET /v1/nodes?region=…` on the client listener.
extension HTTPConnection {
    func listNodes(for caller: TokenClaims) {
        let named = RequestTarget(fields.target).parameters["region"].flatMap { Text64($0) }
        let region = named.map { RegionKey.of($0) } ?? caller.region
        let view = loop.shared.cluster
        let directory = view?.directory.withLock { $0 } ?? NodeDirectory()
        var nodes = directory.list(nearest: region, turn: .random(in: 0 ... .max))
        var hints: [Value.Field] = []
        if let view, let layout = loop.layout,
            let route = current.route ?? routeOfUserHeader(layout)
        {
            let shard = layout.servingShard(ofUserShard: route.shard, region: route.region)
            let number = view.ownerNumber(of: Int(shard))
            let node = number.map { view.plan.nodes[$0] }
            // One node may take over all shards of a failed one, but it has no room for all its viewers.
            let planned = view.plannedOwnerNumber(of: Int(shard)) ?? number
            let isStandIn = planned.flatMap(directory.card)?.isServing != true
            // A region that the request names comes first, even before the user's node.
            if !isStandIn, let node, let card = number.flatMap(directory.card), card.isServing,
                let url = card.publicURL,
                named == nil || node.region == nodes.first?.region
            {
                let own =
                    directory.address(url, in: node.region)
                    ?? NodeDirectory.Address(url: url, region: node.region, zone: node.zone)
                nodes = [own] + nodes.filter { $0.url != url }.prefix(max(0, nodes.count - 1))
            }
            var text = ByteSink(capacity: 128)
            route.write(layout, to: &text)
            hints.append(.init("route", .text(String(decoding: text.bytes, as: UTF8.self))))
            hints.append(.init("node", node.map { .text($0.name) } ?? .null))
        }
        hints.append(.init("features", .array([.text("deadlines"), .text("chatKeys")])))
        var random = SystemRandomNumberGenerator()
        let spares = nodes.first.map { directory.spares(of: $0, using: &random) } ?? []
        let lists: [Value.Field] = [
            .init("nodes", .array(nodes.map(\.value))),
            .init("spares", .array(spares.map(\.value))),
        ]
        reply(json: .map(lists + [.init("now", .integer(loop.now.wallMs))] + hints))
    }

    /// This route needs no token, so `X-User` has not been read yet.
    private func routeOfUserHeader(_ layout: ClusterLayout) -> RouteHint? {
        guard loop.shared.settings.acceptsUserHeader, let name = fields.user,
            let caller = TokenClaims(name: name, region: 0, expiresSeconds: .max)
        else { return nil }
        return RouteHint(caller, shards: layout.slices.table.count)
    }
}

extension NodeDirectory.Address {
    fileprivate var value: Value {
        var fields: [Value.Field] = [.init("url", .text(url)), .init("region", .text(region))]
        if let zone { fields.append(.init("zone", .text(zone))) }
        return .map(fields)
    }
}
