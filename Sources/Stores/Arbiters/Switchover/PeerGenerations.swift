import EdgeCluster
import EdgeTypes
import Foundation
import HTTPCalls
import Synchronization

/// Asks running nodes which generations of the arbiter they have renounced. A tool or a node with a new
/// disk cannot tell otherwise that a server which accepts itself has been replaced.
public enum PeerGenerations {
    /// A header of the admin API's `/healthz`, with the arbiter's identity and the node's floor.
    public static let header = "Downpour-Arbiter"

    /// Every node takes part in a switchover, so one reply is enough.
    private static let mostPeers = 8
    private static let timeoutMs = 1_000

    /// The highest floor among some of the record's nodes; 0 if none replies. It blocks for at most
    /// `timeoutMs` for each node.
    static func floor(of identity: String, at record: ArbiterRecord) -> Int64 {
        let retired = Set(record.target?.retired ?? [])
        let members = record.nodes.enumerated().filter { !retired.contains(UInt16($0.offset)) }
        let peers = members.shuffled().prefix(mostPeers).map(\.element)
        let highest = Mutex<Int64>(0)
        DispatchQueue.concurrentPerform(iterations: peers.count) { index in
            let found = ask(peers[index], about: identity) ?? 0
            highest.withLock { $0 = max($0, found) }
        }
        return highest.withLock { $0 }
    }

    private static func ask(_ peer: ClusterNode, about identity: String) -> Int64? {
        let host = peer.host.contains(":") ? "[\(peer.host)]" : peer.host
        var call = HTTPCall("GET", "http://\(host):\(peer.admin)/healthz", timeoutMs: timeoutMs)
        (call.replyLimitBytes, call.usesProxy) = (1_024, false)
        let reply = try? call.perform(on: CurlHandle())
        let words = reply?.header(header)?.split(separator: " ") ?? []
        return words.count == 2 && words[0] == identity ? Int64(words[1]) : nil
    }
}
