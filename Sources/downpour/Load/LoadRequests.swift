import Authentication
import CapacitySimulator
import EdgeTypes
import NIOCore

/// Writes a crowd's requests in the protocol of its entrance.
package final class LoadRequests {
    let scenario: CapacityScenario
    let arrivals: [ArrivalSchedule.Arrival]
    /// The names of the pools and of the rooms in the cluster.
    let pools: [String]
    package let rooms: [String]
    /// Orders that wait for their payment, by the buyer's place among the arrivals.
    var orders: [UInt32: String] = [:]
    private let signer: LoadTokens?
    /// The HTTP users' tokens. They are signed in advance, because signing takes longer than sending.
    private var tokens: [String] = []
    /// What precedes the user in a request to each pool.
    private let heads: [ByteBuffer]
    private let needsKey: [Bool]

    package init(
        _ scenario: CapacityScenario, arrivals: [ArrivalSchedule.Arrival], prefix: String,
        keys: TokenKeyRing?
    ) throws {
        self.scenario = scenario
        self.arrivals = arrivals
        signer = try keys.map { try LoadTokens($0) }
        pools = scenario.pools.map { prefix + $0.name }
        rooms = scenario.rooms.map { prefix + $0.name }
        heads = zip(scenario.pools, pools).map {
            ByteBuffer(string: Self.head(of: $0, named: $1, scenario.entrance))
        }
        needsKey = scenario.pools.map { $0.isSale || $0.limit > 1 }
        if scenario.entrance.via == .http, scenario.entrance.hasTokens {
            tokens = try arrivals.map { try token(for: "\($0.user)") }
        }
    }

    private static func head(
        of pool: CapacityScenario.Pool, named name: String, _ entrance: Entrance
    ) -> String {
        switch entrance.via {
        case .resp: return pool.isSale ? "STOCK.RESERVE \(name) " : "RAIN.GRAB \(name) "
        case .http:
            let path = pool.isSale ? "stock/\(name)/reserve" : "rains/\(name)/grab"
            return "POST /v1/\(path) HTTP/1.1\r\nHost: localhost\r\n"
                + (entrance.hasTokens ? "Authorization: Bearer " : "X-User: ")
        case .websocket:
            return pool.isSale
                ? #"{"id":3,"rpc":{"method":"stock.reserve","data":{"sku":"\#(name)","qty":1"#
                : #"{"id":3,"rpc":{"method":"rain.grab","data":{"id":"\#(name)""#
        }
    }

    private func token(for user: String) throws -> String {
        guard let signer else { preconditionFailure("a scenario with tokens has a key") }
        return try signer.token(for: user)
    }

    // MARK: Greetings

    static let healthCheck: StaticString = "GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n"

    static func upgrade(path: String = "/v1/ws", host: String = "localhost") -> String {
        "GET \(path) HTTP/1.1\r\nHost: \(host)\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
            + "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ZG93bnBvdXItbG9hZC1ydQ==\r\n\r\n"
    }

    /// Signs a WebSocket in, and enters a room if one is given.
    ///
    /// - Returns: the number of replies to expect.
    func signIn(_ user: String, room: Int?, to output: inout ByteBuffer) throws -> Int {
        Self.frame(#"{"id":1,"connect":{"token":"\#(try token(for: user))"}}"#, to: &output)
        guard let room else { return 1 }
        Self.frame(#"{"id":2,"subscribe":{"channel":"room:\#(rooms[room])"}}"#, to: &output)
        return 2
    }

    /// Writes a text frame. Its mask is 0, which leaves the payload as it is.
    static func frame(_ text: String, to output: inout ByteBuffer) {
        output.writeInteger(UInt8(0x81))
        if text.utf8.count < 126 {
            output.writeInteger(UInt8(0x80 | text.utf8.count))
        } else {
            output.writeMultipleIntegers(UInt8(0xfe), UInt16(clamping: text.utf8.count))
        }
        output.writeInteger(UInt32(0))
        output.writeString(text)
    }

    // MARK: Requests

    package func write(_ job: LoadJob, to output: inout ByteBuffer) {
        switch job.kind {
        case .scheduled, .check: writeUser(Int(job.number), to: &output)
        case .payment:
            output.writeString("ORDER.PAY \(orders[job.number] ?? "") p\(job.number)\r\n")
        case .roomEvent:
            let data = #"{"load":\#(job.number)}"#
            output.writeString("*4\r\n")
            for part in ["ROOM.PUBLISH", rooms[Int(job.room)], "e\(job.number)", data] {
                output.writeString("$\(part.utf8.count)\r\n\(part)\r\n")
            }
        }
    }

    private func writeUser(_ place: Int, to output: inout ByteBuffer) {
        let (user, pool) = (arrivals[place].user, Int(arrivals[place].pool))
        let isSale = scenario.pools[pool].isSale
        switch scenario.entrance.via {
        case .resp:
            output.writeImmutableBuffer(heads[pool])
            Self.write(decimal: user, to: &output)
            output.writeStaticString(isSale ? " 1 r\r\n" : needsKey[pool] ? " r\r\n" : "\r\n")
        case .http:
            output.writeImmutableBuffer(heads[pool])
            if tokens.isEmpty {
                Self.write(decimal: user, to: &output)
            } else {
                output.writeString(tokens[place])
            }
            if needsKey[pool] { output.writeStaticString("\r\nIdempotency-Key: r") }
            output.writeStaticString(
                isSale
                    ? "\r\nContent-Type: application/json\r\nContent-Length: 9\r\n\r\n{\"qty\":1}"
                    : "\r\n\r\n")
        case .websocket:
            let tail = needsKey[pool] ? #","key":"r"}}}"# : "}}}"
            Self.frame(String(buffer: heads[pool]) + tail, to: &output)
        }
    }

    package static func write(decimal number: UInt64, to output: inout ByteBuffer) {
        withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 20) { digits in
            var (rest, start) = (number, digits.count)
            repeat {
                start -= 1
                digits[start] = UInt8(truncatingIfNeeded: 48 + rest % 10)
                rest /= 10
            } while rest > 0
            output.writeBytes(
                UnsafeRawBufferPointer(UnsafeBufferPointer(rebasing: digits[start...])))
        }
    }
}
