import EdgeStores
import RedisSync

/// A connection to one Redis process, on which every call blocks.
///
/// Once a call has failed as `unreachable` or `malformed` the connection is of no more use.
final class RedisSession: RedisRoute {
    enum Mode: String {
        case standalone, cluster, sentinel
    }

    /// Commands that are sent before answers are read: neither side's buffers grow beyond it.
    private static let inFlightBytes = 1 << 20
    private static let readBytes = 64 << 10

    let endpoint: RedisAddress.Endpoint
    let mode: Mode
    let layout = RedisLayout.single
    /// Changes whenever the server's process does.
    let runID: String
    private let transport: any RedisTransport
    private let reader = RedisReplyReader()
    private var buffer = [UInt8](repeating: 0, count: readBytes)
    private var hasMemoryLimit = false

    /// Connects with the address's account, or with one that has replaced it.
    static func open(
        _ address: RedisAddress, name: String, to server: ServerAccounts.Server = .redis
    ) throws(RedisError) -> RedisSession {
        func isDenial(_ error: RedisError) -> Bool {
            if case .denied = error { true } else { false }
        }
        return try ServerAccounts.connect(to: server, as: address.account, isDenial: isDenial) {
            account throws(RedisError) in
            var address = address
            address.account = account
            return try RedisSession(address, name: name)
        }
    }

    /// Connects, and shows who asks.
    ///
    /// - Parameter name: what `CLIENT LIST` shows.
    init(_ address: RedisAddress, name: String) throws(RedisError) {
        endpoint = RedisAddress.Endpoint(host: address.host, port: address.port)
        let socket = try RedisSocket(address)
        do throws(RedisError) {
            transport = address.isTLS ? try RedisTLS(socket, address) : socket
        } catch {
            throw Self.explained(error, address)
        }
        var hello: [RedisCommand] = []
        if let password = address.password {
            if let user = address.user {
                hello.append(RedisCommand("AUTH", user, password))
            } else {
                hello.append(RedisCommand("AUTH", password))
            }
        }
        let authPlace: Int? = hello.isEmpty ? nil : 0
        let selectPlace: Int? = address.database == 0 ? nil : hello.count
        if address.database != 0 { hello.append(RedisCommand("SELECT", "\(address.database)")) }
        hello.append(RedisCommand("CLIENT", "SETNAME", name))
        hello.append(RedisCommand("INFO", "server"))
        let answers: [RedisValue]
        do throws(RedisError) {
            answers = try Self.exchange(hello, transport, reader, &buffer)
        } catch {
            throw Self.explained(error, address)
        }
        let facts = Self.facts(answers.last?.text ?? "")
        // Valkey calls it server_mode.
        mode = Mode(rawValue: facts["redis_mode"] ?? facts["server_mode"] ?? "") ?? .standalone
        // Some managed servers have no CLIENT command, and the name is only a convenience.
        for case (let place, .error(let text)) in answers.enumerated()
        where place != hello.count - 2 {
            if mode == .cluster, place == selectPlace {
                throw .unsupported(RedisAddress.onlyDatabaseZero)
            }
            // A sentinel needs no more than AUTH, and has no databases.
            if mode == .sentinel, place != authPlace { continue }
            throw RedisError(answer: text)
        }
        let version = (facts["redis_version"] ?? "").split(separator: ".").compactMap { Int($0) }
        guard version.count >= 2, (version[0], version[1]) >= (6, 2) else {
            throw .unsupported(
                "Redis \(facts["redis_version"] ?? "?") is too old: streams need 6.2 or later")
        }
        runID = facts["run_id"] ?? ""
    }

    /// A Redis that wants a client certificate ends the connection in or just after the handshake,
    /// and its TLS alert is not always received.
    private static func explained(_ error: RedisError, _ address: RedisAddress) -> RedisError {
        guard address.isTLS, address.certificateFile == nil, case .unreachable(let text) = error,
            !text.hasPrefix("its certificate"), !text.hasPrefix("ca=")
        else { return error }
        return .unreachable(
            text + "; if it requires a client certificate (tls-auth-clients), add "
                + "cert=FILE&key=FILE to the URL")
    }

    deinit { close() }

    func close() { transport.close() }

    func check() throws(RedisError) {
        let memory = Self.facts(try call("INFO", "memory").text ?? "")
        hasMemoryLimit = memory["maxmemory"] != "0"
        guard memory["maxmemory"] == "0" || memory["maxmemory_policy"]?.hasPrefix("allkeys") != true
        else {
            throw .unsupported(
                "this Redis evicts any key once its memory is full (maxmemory-policy allkeys-…); "
                    + "set the policy to noeviction or volatile-…")
        }
    }

    func memory() throws(RedisError) -> RedisMemory? {
        guard hasMemoryLimit else { return nil }
        let facts = Self.facts(try call("INFO", "memory").text ?? "")
        func bytes(_ name: String) -> Int { max(0, facts[name].flatMap { Int($0) } ?? 0) }
        guard bytes("maxmemory") > 0 else { return nil }
        return RedisMemory(
            usedBytes: max(0, bytes("used_memory") - bytes("mem_not_counted_for_evict")),
            maxBytes: bytes("maxmemory"))
    }

    /// Reads `INFO replication`.
    ///
    /// - Returns: an id that changes whenever the server may have lost writes.
    /// - Throws: `notReady` if the server is a replica.
    func historyAsPrimary() throws(RedisError) -> String {
        let facts = Self.facts(try call("INFO", "replication").text ?? "")
        guard facts["role"] == "master" else {
            throw .notReady("\(endpoint) is listed as a primary, but is a replica")
        }
        return facts["master_replid"] ?? runID
    }

    /// Sends one command, and throws an error reply.
    func call(_ words: String...) throws(RedisError) -> RedisValue {
        var command = RedisCommand()
        for word in words { command.append(word) }
        let reply = try send([command])[0]
        if case .error(let text) = reply { throw RedisError(answer: text) }
        return reply
    }

    static func facts(_ info: String) -> [String: String] {
        var found: [String: String] = [:]
        for line in info.split(whereSeparator: \.isNewline) {
            let pair = line.split(separator: ":", maxSplits: 1)
            if pair.count == 2 { found[String(pair[0])] = String(pair[1]) }
        }
        return found
    }

    /// Sends commands one after the other and returns their answers, errors among them, in order.
    func send(_ commands: [RedisCommand]) throws(RedisError) -> [RedisValue] {
        try Self.exchange(commands, transport, reader, &buffer)
    }

    private static func exchange(
        _ commands: [RedisCommand], _ transport: any RedisTransport, _ reader: RedisReplyReader,
        _ buffer: inout [UInt8]
    ) throws(RedisError) -> [RedisValue] {
        var answers: [RedisValue] = []
        answers.reserveCapacity(commands.count)
        var next = 0
        while next < commands.count {
            var out: [UInt8] = []
            var sent = 0
            while next + sent < commands.count, sent == 0 || out.count < inFlightBytes {
                commands[next + sent].encode(into: &out)
                sent += 1
            }
            next += sent
            try write(out, transport)
            while answers.count < next {
                if let answer = try reader.next() {
                    answers.append(answer)
                } else {
                    try read(transport, reader, &buffer)
                }
            }
        }
        return answers
    }

    private static func write(
        _ bytes: [UInt8], _ transport: any RedisTransport
    ) throws(RedisError) {
        do {
            try bytes.withUnsafeBytes { try transport.write($0) }
        } catch let error as RedisError {
            transport.close()
            throw error
        } catch {
            throw .unreachable("\(error)")
        }
    }

    private static func read(
        _ transport: any RedisTransport, _ reader: RedisReplyReader, _ buffer: inout [UInt8]
    ) throws(RedisError) {
        do {
            let count = try buffer.withUnsafeMutableBytes { try transport.read(into: $0) }
            try buffer.withUnsafeBytes { raw in
                try reader.feed(UnsafeRawBufferPointer(rebasing: raw[..<count]))
            }
        } catch let error as RedisError {
            transport.close()
            throw error
        } catch {
            throw .unreachable("\(error)")
        }
    }
}
