import EdgeReplica
import NIOCore
import NIOEmbedded
import Testing

@testable import EdgeServer

@Suite("The pace of copies")
struct CopyPacerTests {
    @Test("copies take turns, and the loop rests after every piece")
    func turns() {
        let loop = EmbeddedEventLoop()
        let pacer = CopyPacer(on: loop)
        var done = ""
        pacer.submit {
            done += "a"
            pacer.submit { done += "c" }
        }
        pacer.submit { done += "b" }
        #expect(done.isEmpty)
        loop.run()
        for expected in ["a", "ab", "abc", "abc"] {
            #expect(done == expected)
            loop.advanceTime(by: .milliseconds(1))
        }
        pacer.submit { done += "d" }
        loop.run()
        #expect(done == "abcd")
    }

    @Test("three times as long as the piece took, within bounds", arguments: [(2, 6), (500, 20)])
    func rest(pieceMs: Int64, restMs: Int64) {
        let loop = EmbeddedEventLoop()
        let pacer = CopyPacer(on: loop)
        let start = loop.now
        var next: NIODeadline?
        pacer.submit { loop.advanceTime(by: .milliseconds(pieceMs)) }
        pacer.submit { next = loop.now }
        loop.advanceTime(by: .seconds(1))
        #expect(next == start + .milliseconds(pieceMs + restMs))
    }
}
