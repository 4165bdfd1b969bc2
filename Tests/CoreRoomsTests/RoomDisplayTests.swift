import EdgeTypes
import Testing

@testable import CoreTestSupport

@Suite("Pins, operators' decisions and messages' details after a restart")
struct RoomDisplayTests {
    @Test("they come back", arguments: [false, true])
    func restart(fromSnapshots: Bool) throws {
        let node = RoomNode()
        let subscribe = #"{"id":2,"subscribe":{"channel":"room:a"}}"#
        for line in [
            "room.open a HOST h", "room.set a SLOW 5 ENTRIES 3", "room.ban a x",
            "room.mute a bob 600",
        ] {
            #expect(try node.ask(line) == [.text("OK")])
        }
        let chat = #"{"id":3,"publish":{"channel":"room:a","data":{"text":"look"}}}"#
        let direct =
            #"{"id":4,"rpc":{"method":"dm.send","data":{"to":"bob","text":"t","extra":[7]}}}"#
        let said = try #require(
            node.visit(as: "h", subscribe + chat + direct).first { $0.contains("look") })
        let words: [Substring] = said.split(separator: "\"")
        let id: String = words.filter { $0.count == 16 && $0.allSatisfy(\.isHexDigit) }.joined()
        #expect(try node.ask("room.pin a \(id)") == [.text("OK")])
        let bans = try node.ask("room.bans a")
        #expect("\(bans)".contains("operator"))
        try node.restart(fromSnapshots: fromSnapshots)
        let read = node.visit(as: "bob", subscribe).joined()
        for part in [#""slow":5,"pin":{"#, "look", "mutedUntil", #""extra":[7]"#] {
            #expect(read.contains(part))
        }
        #expect(node.visit(as: "cat", subscribe).joined().contains(#""enter","user":"cat""#))
        #expect(try node.ask("room.bans a") == bans)
    }

    @Test("a locked room outlasts being idle, and then leaves memory", arguments: [false, true])
    func lock(fromSnapshots: Bool) throws {
        let node = RoomNode()
        for line in ["room.open a HOST h", "room.close a LOCK 900", "room.close unknown"] {
            #expect(try node.ask(line) == [.text("OK")])
        }
        try node.restart(fromSnapshots: fromSnapshots)
        node.pass(ms: 800_000, strideMs: 5_000)
        #expect(node.items(of: "rooms") == 1)
        node.pass(ms: 200_000, strideMs: 5_000)
        #expect(node.items(of: "rooms") == 0)
    }
}
