import EdgeCore
import EdgeLedger
import EdgeTypes
import EdgeWire
import Testing

@testable import CoreTestSupport

extension Ask {
    init(_ line: String) throws {
        let (request, payload) = try DomainCore.parse(line, isSalted: false)
        self.init(request, payload)
    }
}

extension Answer {
    var word: String {
        failure.map { "\($0)" } ?? result?.text ?? rows.first?.spelled ?? "ok"
    }
}

extension Value {
    var spelled: String { if case .text(let text) = self { text } else { "\(self)" } }
}

extension StoredNode {
    @discardableResult
    func say(_ line: String) throws -> Answer { try hear(Ask(line)) }

    func word(_ line: String) throws -> String { try say(line).word }

    func cart(_ arguments: String) throws -> (id: String, lines: [String]) {
        let reply = try say("CART.RESERVE \(arguments)")
        try #require(reply.word == "reserved")
        return (reply.rows[1].spelled, reply.rows[4].parts.map(\.spelled))
    }

    func available(_ skus: String...) throws -> [Int64] {
        try skus.map { try say("STOCK.INFO \($0)").integer("available") }
    }

    func fold() throws -> LedgerFold {
        try store.take(node)
        return store.fold
    }

    func restart(fromSnapshots: Bool) throws {
        node =
            try fromSnapshots
            ? node.restartedFromSnapshots(cores: 2)
            : TestNode(replaying: node.journal, cores: 2, shards: 16, nowMs: node.nowMs)
    }
}
