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
        let directory = loop.shared.cluster?.directory.withLock { $0 } ?? NodeDirectory()
        let nodes = directory.list(nearest: region, turn: .random(in: 0 ... .max)).map {
            Value.map([.init("url", .text($0.url)), .init("region", .text($0.region))])
        }
        reply(json: .map([.init("nodes", .array(nodes)), .init("now", .integer(loop.now.wallMs))]))
    }
}
