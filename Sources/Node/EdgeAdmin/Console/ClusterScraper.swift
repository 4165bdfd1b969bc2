import EdgeServer
import EdgeTypes
import Foundation
import HTTPCalls
import NodeRuntime
import OutboundHTTP

/// Collects the metrics of this node and of the members that gossip considers running.
///
/// Members are reached at the addresses of the topology, and get no token: `/metrics` needs none.
/// All callers within a second share one scrape, so the cost does not grow with open consoles.
actor ClusterScraper {
    /// One node's metrics, or the reason why they are missing.
    struct Page: Sendable {
        let node: String
        var text: [UInt8] = []
        var error: String?
        /// When the page arrived, by this node's clock.
        let atMs = UnixMs(Date().timeIntervalSince1970 * 1_000)

        /// The lines that begin with one of the prefixes.
        func samples(_ prefixes: [[UInt8]]) -> String {
            var kept: [UInt8] = []
            for line in text.split(separator: UInt8(ascii: "\n"))
            where prefixes.contains(where: { line.starts(with: $0) }) {
                kept.append(contentsOf: line)
                kept.append(UInt8(ascii: "\n"))
            }
            return String(decoding: kept, as: UTF8.self)
        }
    }

    struct Scrape: Sendable {
        /// Sorted by the nodes' names.
        let pages: [Page]
        /// Running members beyond `nodeLimit`, which were not queried.
        let omitted: Int
    }

    private static let nodeLimit = 32
    private static let timeoutMs: Int64 = 1_500
    private static let pageBytes = 1 << 20
    private static let freshness = Duration.seconds(1)

    private let runner: NodeRunner
    private var latest: (start: ContinuousClock.Instant, task: Task<Scrape, Never>)?

    init(_ runner: NodeRunner) { self.runner = runner }

    func scrape() async -> Scrape {
        if let latest, ContinuousClock.now - latest.start < Self.freshness {
            return await latest.task.value
        }
        let task = Task { [runner] in await Self.collect(runner) }
        latest = (ContinuousClock.now, task)
        return await task.value
    }

    private static func collect(_ runner: NodeRunner) async -> Scrape {
        let running = AdminPeers.running(runner)
        let queried = running.prefix(nodeLimit - 1)
        let pages = await withTaskGroup(of: Page.self) { group -> [Page] in
            group.addTask { await ownPage(runner) }
            for peer in queried { group.addTask { await page(of: peer) } }
            var pages: [Page] = []
            for await page in group { pages.append(page) }
            return pages
        }
        return Scrape(
            pages: pages.sorted { $0.node < $1.node }, omitted: running.count - queried.count)
    }

    private static func ownPage(_ runner: NodeRunner) async -> Page {
        do {
            let text = try await MetricsText.of(runner)
            return Page(node: runner.options.name, text: Array(text.utf8))
        } catch {
            return Page(node: runner.options.name, error: "\(error)")
        }
    }

    private static func page(of peer: ClusterNode) async -> Page {
        let address = (peer.host.contains(":") ? "[\(peer.host)]" : peer.host) + ":\(peer.admin)"
        func failed(_ reason: String) -> Page {
            Page(node: peer.name, error: "\(address): \(reason)")
        }
        guard let url = OutboundURL("http://\(address)/metrics") else {
            return failed("not a valid address")
        }
        let reply: HTTPReply
        do {
            let client = try HTTPPoster(url, timeoutMs: timeoutMs, replyLimitBytes: pageBytes)
            reply = try await client.get(headers: [("Connection", "close")])
        } catch {
            return failed("\(error)")
        }
        guard reply.isSuccess else { return failed("replied \(reply.status)") }
        guard !reply.isTruncated else { return failed("the metrics exceed \(pageBytes) bytes") }
        // Otherwise a wrong address in the topology would count one node twice.
        if let name = reply.header("Downpour-Node"), name != peer.name {
            return failed("another node replied")
        }
        return Page(node: peer.name, text: reply.body)
    }
}
