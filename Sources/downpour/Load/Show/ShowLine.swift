import CapacitySimulator
import Glibc
import JSON
import NIOCore

/// One connection of a show, which matches replies to their handlers. It is never opened twice.
final class ShowLine: BufferedLine {
    /// Gets each WebSocket message that is neither a reply nor a ping.
    var onPush: ((UnsafeRawBufferPointer) -> Void)?
    var onEnd: ((ShowFailure) -> Void)?
    private(set) var hasEnded = false
    /// When the last input came, or the line was opened.
    private(set) var heardNs: UInt64

    private let via: Entrance.Via
    private let loop: ShowLoop
    private var isUpgraded = false
    private var lastID = 0
    /// Oldest first.
    private var pending: [(id: Int, sentNs: UInt64, handler: ShowReply.Handler)] = []

    init(_ via: Entrance.Via, to address: SocketAddress, tls: ClientTLS?, on loop: ShowLoop) {
        self.via = via
        self.loop = loop
        heardNs = LoadDriver.now()
        super.init()
        loop.dial(self, to: address, tls: tls)
    }

    var isIdle: Bool { pending.isEmpty }

    /// Sends a whole HTTP or RESP request, or after the upgrade a command's fields without its id.
    func send(_ request: String, _ handler: @escaping ShowReply.Handler) {
        guard !hasEnded else { return handler(.failure(.offline("not connected"))) }
        if isUpgraded {
            lastID += 1
            LoadRequests.frame(#"{"id":\#(lastID),\#(request)}"#, to: &output)
        } else {
            output.writeString(request)
        }
        pending.append((lastID, LoadDriver.now(), handler))
        loop.flushSoon(self)
    }

    /// Ends the line if a request has waited that long.
    func expire(afterSeconds seconds: UInt64) {
        guard let oldest = pending.first, oldest.sentNs + seconds * 1_000_000_000 < loop.nowNs
        else { return }
        end(.offline("no reply within \(seconds) s"))
    }

    /// Closes the line, and fails the requests that wait. They may or may not have been applied.
    func end(_ failure: ShowFailure) {
        guard !hasEnded else { return }
        let (waiting, onEnd) = (pending, onEnd)
        (hasEnded, pending, onPush, self.onEnd) = (true, [], nil, nil)
        disconnect()
        onEnd?(failure)
        for request in waiting { request.handler(.failure(.offline(failure.text))) }
    }

    func write() {
        do { try flush() } catch { end(.offline("\(error)")) }
    }

    func serve(_ buffer: UnsafeMutableRawBufferPointer, hangsUp: Bool) {
        do {
            try read(into: buffer, untilEnd: hangsUp, expecting: via) { parse($0) }
            try flush()
        } catch {
            end(.offline("\(error)"))
        }
    }

    private func parse(_ bytes: UnsafeRawBufferPointer) -> Int {
        heardNs = loop.nowNs
        var reader = ReplyReader(bytes)
        while !isUpgraded, let result = via == .resp ? resp(&reader, bytes) : http(&reader, bytes) {
            if !pending.isEmpty { pending.removeFirst().handler(result) }
        }
        while isUpgraded, !hasEnded, let frame = reader.frame() {
            var rest = UnsafeRawBufferPointer(rebasing: bytes[frame.payload])
            if frame.opcode == 8 {
                let code = rest.prefix(2).reduce(0) { ($0 << 8) | Int($1) }
                let reason = String(decoding: rest.dropFirst(2), as: UTF8.self)
                end(
                    ShowFailure(
                        code: "\(code)", text: reason, isTemporary: code != 3_500,
                        waitMs: RetryHint.waitMs(in: reason)))
            }
            while frame.opcode == 1, !rest.isEmpty, let start = rest.baseAddress {
                let end = memchr(start, 10, rest.count).map { UnsafeRawPointer($0) - start }
                receive(UnsafeRawBufferPointer(start: start, count: end ?? rest.count))
                rest = UnsafeRawBufferPointer(rebasing: rest.dropFirst((end ?? rest.count) + 1))
            }
        }
        return reader.position
    }

    private func resp(_ reader: inout ReplyReader, _ bytes: UnsafeRawBufferPointer) -> Result<
        ShowReply, ShowFailure
    >? {
        let start = reader.position
        guard let reply = reader.resp(readsFields: false) else { return nil }
        guard reply.isError else {
            return .success(ShowReply(bytes: .init(rebasing: bytes[start..<reader.position])))
        }
        return .failure(
            ShowFailure(
                code: reply.code, text: reply.text, isTemporary: reply.isTemporary,
                waitMs: RetryHint.waitMs(in: reply.text)))
    }

    private func http(_ reader: inout ReplyReader, _ bytes: UnsafeRawBufferPointer) -> Result<
        ShowReply, ShowFailure
    >? {
        guard let (status, retryAfter, body) = reader.response() else { return nil }
        let reply = ShowReply(bytes: .init(rebasing: bytes[body]))
        isUpgraded = via == .websocket && status == 101
        if via == .websocket ? isUpgraded : (200..<300).contains(status) { return .success(reply) }
        return .failure(
            ShowFailure(
                code: "\(status)", text: reply.json?.string("detail") ?? "status \(status)",
                isTemporary: [408, 429, 502, 503, 504].contains(status),
                waitMs: RetryHint.waitMs(retryAfter: "\(retryAfter)")))
    }

    private func receive(_ message: UnsafeRawBufferPointer) {
        if message.count == 2 { return LoadRequests.frame("{}", to: &output) }
        let reader = ReplyReader(message)
        guard reader.has(#"{"id":"#, at: 0) else {
            onPush?(message)
            return
        }
        let id = reader.number(at: 6)
        guard let index = pending.firstIndex(where: { $0.id == id }) else { return }
        let (handler, reply) = (pending.remove(at: index).handler, ShowReply(bytes: message))
        guard let field = reader.end(of: ",", in: message.indices),
            reader.has(#""error""#, at: field),
            let error = reply.json?["error"]
        else { return handler(.success(reply)) }
        let (code, text) = (error.integer("code") ?? 0, error.string("message") ?? "")
        let failure = ShowFailure(
            code: "\(code)", text: text, isTemporary: error["temporary"]?.boolean == true,
            waitMs: RetryHint.waitMs(in: text))
        handler(.failure(failure))
    }
}
