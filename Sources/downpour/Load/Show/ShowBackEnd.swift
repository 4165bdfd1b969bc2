import CapacitySimulator
import NIOCore

/// The shop's payment service during a show. It reports payments to the nodes in turn.
final class ShowBackEnd {
    private let show: Show
    private var lines: [Int: ShowLine] = [:]
    private var node = 0

    init(_ show: Show) { self.show = show }

    func pay(_ order: String, then finish: @escaping ShowReply.Handler) {
        show.request("order.pay", retries: true) { [self] handler in
            let line = nextLine()
            line.send("ORDER.PAY \(order) load-\(order)\r\n", handler)
            show.loop.after(ms: 10_000) { line.expire(afterSeconds: 9) }
        } then: {
            finish($0)
        }
    }

    private func nextLine() -> ShowLine {
        node = (node + 1) % show.target.resp.count
        if let line = lines[node], !line.hasEnded { return line }
        let line = ShowLine(
            .resp, to: show.target.resp[node], tls: show.target.tls(for: .resp), on: show.loop)
        var greeting = ByteBuffer()
        if show.target.greetRESP(isShared: false, to: &greeting) > 0 {
            line.send(String(buffer: greeting)) { _ in }
        }
        lines[node] = line
        return line
    }
}
