import Foundation

/// An app around the iOS helper: `driver URL BALANCED FOLDER`. PhoneClient/apps.mjs describes its lines.
@main
final class Driver: DownpourApp, @unchecked Sendable {
    // SAFETY: the lock guards `rpcs` and the output.
    private let lock = NSLock()
    private var rpcs: [String: @Sendable (Int, Data) -> Void] = [:]
    private let folder = URL(fileURLWithPath: CommandLine.arguments[3])

    private func say(_ words: String...) {
        let line = Data((words.joined(separator: "\t") + "\n").utf8)
        lock.withLock { FileHandle.standardOutput.write(line) }
    }

    private func json(_ value: some Encodable) -> String {
        String(decoding: (try? JSONEncoder().encode(value)) ?? Data(), as: UTF8.self)
    }

    private func file(_ name: String) -> URL { folder.appendingPathComponent(name) }

    func token(renew: Bool) throws -> String {
        if renew { try Data(contentsOf: file("renewed")).write(to: file("token")) }
        return try String(contentsOf: file("token"), encoding: .utf8)
    }

    func load() -> Data? { try? Data(contentsOf: file("state")) }

    func save(_ state: Data) { try? state.write(to: file("state"), options: .atomic) }

    func rpc(_ method: String, _ json: Data, reply: @escaping @Sendable (Int, Data) -> Void) {
        let id = UUID().uuidString
        lock.withLock { rpcs[id] = reply }
        say("rpc", id, method, String(decoding: json, as: UTF8.self))
    }

    func reconnect(to socketURL: String) { say("reconnect", socketURL) }

    func onResult(_ result: DownpourTaps.Result) { say("result", json(result)) }

    private func call(_ taps: DownpourTaps, _ words: [String]) async throws -> String {
        switch words[0] {
        case "start":
            try await taps.start()
            return json(await taps.socketURL())
        case "now": return json(await taps.now)
        case "grab": return json(try await taps.grab(words[2], viaSocket: words[3] == "true"))
        case "reserve": return json(try await taps.reserve(words[2], note: "门口 \"3\""))
        case "cancel": return json(try await taps.cancel(words[2]))
        default:
            return json(
                try await taps.sendGift(
                    room: words[2], gift: words[3], count: 1, price: Int64(words[4]) ?? 0, host: nil
                ))
        }
    }

    static func main() {
        let (app, arguments) = (Driver(), CommandLine.arguments)
        let taps = DownpourTaps(urls: [arguments[1]], balanced: arguments[2] == "true", app: app)
        while let line = readLine() {
            let words = line.components(separatedBy: "\t")
            guard words[0] != "reply" else {
                let reply = app.lock.withLock { app.rpcs.removeValue(forKey: words[1]) }
                reply?(Int(words[2]) ?? 0, Data(words[3].utf8))
                continue
            }
            Task.detached {
                do {
                    app.say("done", words[1], try await app.call(taps, words))
                } catch {
                    let code = (error as? DownpourTaps.Failure)?.code ?? -1
                    app.say("failed", words[1], "\(code)", "\(error)")
                }
            }
        }
    }
}
