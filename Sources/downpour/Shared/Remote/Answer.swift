import EdgeAdmin
import Foundation
import HTTPCalls

/// What a node has replied to an endpoint whose reply is a `Reply`.
package struct Answer<Reply>: ReplyFields {
    package let status: Int
    package var body: Any?
    package let text: String

    /// Nil if no reply comes.
    init?(to request: HTTPCall) async {
        guard let reply = try? await request.send() else { return nil }
        status = reply.status
        body = try? JSONSerialization.jsonObject(with: Data(reply.body))
        text = String(decoding: reply.body, as: UTF8.self)
    }
}

extension Answer where Reply: Decodable {
    /// A field that an earlier release does not send has its default. Ends the command if the reply
    /// has another form.
    package func read() throws -> Reply {
        if let reply = RecordReader.read(Reply.self, from: body) { return reply }
        Console.note("downpour: the reply is not that of a node's admin API; check --admin")
        throw Exit.unreachable
    }
}

/// Reads a JSON object by its keys: a problem, or the reply of a declared command.
package protocol ReplyFields {
    /// From `JSONSerialization`.
    var body: Any? { get }
}

extension ReplyFields {
    /// The fields as they came, so that `--json` keeps those of a later release.
    package var object: [String: Any] { body as? [String: Any] ?? [:] }

    package subscript(key: String) -> Any? { object[key] }
    package func integer(_ key: String) -> Int64? { (self[key] as? NSNumber)?.int64Value }
    package func string(_ key: String) -> String? { self[key] as? String }

    /// Nil unless the field is a list of objects.
    package func rows(_ key: String) -> [ReplyRow]? {
        (self[key] as? [[String: Any]])?.map { ReplyRow(body: $0) }
    }
}

/// An object in a list of a reply.
package struct ReplyRow: ReplyFields {
    package let body: Any?
}
