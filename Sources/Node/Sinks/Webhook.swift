import Authentication
import EventDelivery
import Foundation
import HTTPCalls
import OutboundHTTP
import TextFiles

/// An endpoint that gets events, signed as Standard Webhooks 1.0 specifies.
package struct Webhook: Sendable {
    private static let mostWebhooks = 16
    private static let mostKeys = 4
    private static let leastKeyBytes = 16

    package let name: String
    package let url: OutboundURL
    /// The words of its line, without the keys.
    private let target: [String]
    /// Every request is signed with each of them, so that a key can be replaced without a gap.
    package private(set) var keys: [HMACKey] = []
    private(set) var filter = EventFilter()
    /// True if it gets an event without waiting for the store.
    private(set) var isEarly = false
    /// The most events of one request, if the receiver takes batches.
    private(set) var batchSize: Int?

    /// Reads one `NAME URL whsec_… [whsec_…] [events=TYPE,…] [after=commit] [batch=N]` a line. `#` begins
    /// a comment.
    package static func parse(_ text: String) throws(SinkOptions.Problem) -> [Webhook] {
        var webhooks: [Webhook] = []
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        for (index, line) in lines.enumerated() {
            let words = line.split(whereSeparator: \.isWhitespace).map { String($0) }
            guard let first = words.first, !first.hasPrefix("#") else { continue }
            guard !webhooks.contains(where: { $0.name == first }) else {
                throw SinkOptions.Problem("line \(index + 1): the name \(first) is used twice")
            }
            do { webhooks.append(try Webhook(words)) } catch {
                throw SinkOptions.Problem("line \(index + 1): \(error)")
            }
        }
        guard (1...mostWebhooks).contains(webhooks.count) else {
            throw SinkOptions.Problem("give 1 to \(mostWebhooks) webhooks, one a line")
        }
        return webhooks
    }

    private init(_ words: [String]) throws(SinkOptions.Problem) {
        guard words.count >= 3, Self.isName(words[0]) else {
            throw SinkOptions.Problem(
                "expected NAME URL whsec_… [events=TYPE,…] [after=commit] [batch=N], with a name of "
                    + "1 to 32 of A-Z a-z 0-9 . _ -")
        }
        let place: String
        do { place = try ClearText.checked(words[1]) } catch {
            throw SinkOptions.Problem("the URL \(error)")
        }
        guard let url = OutboundURL(place) else {
            throw SinkOptions.Problem("the second word must be an http:// or https:// URL")
        }
        name = words[0]
        self.url = url
        target = words.filter { !$0.hasPrefix("whsec_") }
        var rest = words[2...]
        var options = ["events=", "after=", "batch="]
        while let last = rest.last, let option = options.first(where: last.hasPrefix) {
            let value = String(rest.removeLast().dropFirst(option.count))
            options.removeAll { $0 == option }
            if option == "events=" {
                do { filter = try EventFilter(value) } catch {
                    throw SinkOptions.Problem("\(error)")
                }
            } else if option == "after=" {
                guard ["commit", "store"].contains(value) else {
                    throw SinkOptions.Problem("after= takes commit or store")
                }
                isEarly = value == "commit"
            } else {
                guard let size = Int(value), (2...1_000).contains(size) else {
                    throw SinkOptions.Problem("batch= takes a number from 2 to 1000")
                }
                batchSize = size
            }
        }
        guard (1...Self.mostKeys).contains(rest.count) else {
            throw SinkOptions.Problem("give 1 to \(Self.mostKeys) secrets behind the URL")
        }
        for word in rest {
            guard word.hasPrefix("whsec_"),
                let bytes = SharedKey.bytes(base64: String(word.dropFirst("whsec_".count))),
                bytes.count >= Self.leastKeyBytes
            else {
                throw SinkOptions.Problem(
                    "a secret must be whsec_ and at least \(Self.leastKeyBytes) bytes in Base64, "
                        + "and events=…, after=… and batch=… must come last, once each; "
                        + "make a secret with `openssl rand -base64 32`"
                )
            }
            keys.append(HMACKey(bytes))
        }
    }

    private static func isName(_ name: String) -> Bool {
        (1...32).contains(name.utf8.count) && !name.hasPrefix("whsec_")
            && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) }
    }

    package func isSameTarget(as other: Webhook) -> Bool { target == other.target }

    /// This webhook with the keys of all those that have its name.
    package func withKeys(of webhooks: [Webhook]) -> Webhook {
        var (changed, seen) = (self, Set<[UInt8]>())
        changed.keys = webhooks.filter { $0.name == name }.flatMap(\.keys)
            .filter { seen.insert($0.bytes).inserted }
        return changed
    }

    /// The headers of one attempt.
    package func headers(id: String, body: [UInt8], nowSeconds: Int64) -> [(String, String)] {
        let signed = Array("\(id).\(nowSeconds).".utf8) + body
        let signatures = keys.map { key in
            "v1," + Data(key.signature(of: signed, .hs256)).base64EncodedString()
        }
        let format = batchSize == nil ? "cloudevents" : "cloudevents-batch"
        return [
            ("Content-Type", "application/\(format)+json; charset=UTF-8"), ("webhook-id", id),
            ("webhook-timestamp", "\(nowSeconds)"),
            ("webhook-signature", signatures.joined(separator: " ")),
        ]
    }
}
