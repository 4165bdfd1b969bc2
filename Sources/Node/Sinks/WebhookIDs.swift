import EdgeTypes
import EventDelivery

/// Gives an event its `webhook-id`, by which a receiver recognises a repetition.
///
/// An entry's id repeats in another installation and after a restore, so the header also has the
/// event's time and source. Release 0.8.0 sent the entry's id alone. An event that it may have sent
/// keeps that header, or a receiver would handle it twice.
package struct WebhookIDs: Sendable {
    private let uniqueFromMs: UnixMs

    package init(uniqueFromMs: UnixMs) { self.uniqueFromMs = uniqueFromMs }

    package func id(of event: QueuedEvent) -> String {
        guard event.timeMs >= uniqueFromMs else { return event.id }
        // Every event's text begins with {"specversion":"1.0","id":"…","source":"…".
        let parts = event.json.utf8.split(separator: UInt8(ascii: "\""), maxSplits: 12)
        let source = parts.dropFirst(11).first?.split(separator: UInt8(ascii: "/")).last
        return "\(event.id)-\(event.timeMs)-\(source.map { Substring($0) } ?? "")"
    }
}
