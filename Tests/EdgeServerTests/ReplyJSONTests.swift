import EdgeMemory
import EdgeTypes
import Testing

@testable import EdgeServer

@Suite("The JSON of the pools' replies")
struct ReplyJSONTests {
    @Test("a list says by the wall clock from when on its rows are complete")
    func exportHorizon() {
        var retention = RetentionOptions()
        retention.ledgerMs = 86_400_000
        var json = ReplyJSON(retention)
        let ticket = Ticket(core: 0, generation: 0, connection: 0, position: 0)
        let isWritten =
            json.write(
                Reply(ticket: ticket, shape: .body), .array([]), shape: .claims,
                nowMs: 1_800_086_400_000) == nil
        let text = String(decoding: json.body.bytes, as: UTF8.self)
        #expect(isWritten)
        #expect(text == #"{"claims":[],"exportedBefore":1800000000000,"now":1800086400000}"#)
    }
}
