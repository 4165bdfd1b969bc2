import CCurl
import EdgeReconciler
import EdgeStores
import Foundation
import HTTPCalls

/// One TCP connection to the JSON gateway of one etcd member. Calls block.
///
/// It never reconnects. A new connection might lead to an etcd that was restored meanwhile, and the
/// owner has to check that before it sends a change.
final class EtcdConnection {
    /// The connection or its login has ended. The member may be healthy.
    struct Expired: Error {}

    /// etcd's reply to a login while its authentication is off.
    private struct LoginNotNeeded: Error {}

    private struct Problem: Decodable {
        let code: Int
        let message: String
    }

    private struct Login: Decodable { let token: String }

    let member: String
    var timeoutMs: Int
    private(set) var hasTimedOut = false
    private let address: EtcdAddress
    private let handle = CurlHandle()
    /// With the second header, a member without a leader fails a request at once.
    private var headers = [
        ("Content-Type", "application/json"), ("Grpc-Metadata-hasleader", "true"),
    ]
    private let connectTimeoutMs: Int
    private var wasConnected = false
    /// True if the account has a login that etcd did not need when this connection was made.
    private var hasUnusedLogin = false

    private static let replyBytes = 64 << 20

    init(_ member: String, _ address: EtcdAddress, timeoutMs: Int) {
        self.member = member
        self.address = address
        self.timeoutMs = timeoutMs
        connectTimeoutMs = timeoutMs / 2
    }

    /// Does nothing for an account without a user, or while etcd requires no login.
    func logIn(as original: ServerAccounts.Account) throws {
        func isDenial(_ error: any Error) -> Bool {
            if case StoreError.denied = error { true } else { false }
        }
        try ServerAccounts.connect(to: .etcd, as: original, isDenial: isDenial) { account in
            guard let user = account.user, let password = account.password else { return }
            let body = try EtcdRecords.json(["name": user, "password": password])
            do {
                let login: Login = try post("auth/authenticate", body)
                headers.append(("Authorization", login.token))
            } catch is LoginNotNeeded {
                hasUnusedLogin = true
            }
        }
    }

    /// - Throws: `Expired` or `StoreError`. After `Expired` and `.unreachable`, the request may
    ///   have taken effect, or may do so later.
    func post<Reply: Decodable>(_ path: String, _ body: String) throws -> Reply {
        var call = HTTPCall(
            "POST", "\(member)/v3/\(path)", headers: headers, body: Array(body.utf8),
            timeoutMs: timeoutMs)
        (call.replyLimitBytes, call.usesProxy) = (Self.replyBytes, false)
        defer { wasConnected = true }
        let answer: HTTPReply
        do { answer = try call.perform(on: handle, adjust: configure) } catch {
            throw failure(error.code)
        }
        guard !answer.isTruncated else { throw failure(CURLE_WRITE_ERROR) }
        let (status, received) = (answer.status, Data(answer.body))
        if status == 200, let reply = try? JSONDecoder().decode(Reply.self, from: received) {
            return reply
        }
        if let problem = try? JSONDecoder().decode(Problem.self, from: received) {
            throw failure(problem)
        }
        let line = String(decoding: received.prefix(160).prefix { $0 >= 0x20 }, as: UTF8.self)
        let text =
            "etcd at \(member): the reply is not from a JSON gateway (HTTP \(status): \(line))"
        throw status >= 500 ? StoreError.unreachable(text) : StoreError.badURL(text)
    }

    private func failure(_ code: CURLcode) -> any Error {
        hasTimedOut = code == CURLE_OPERATION_TIMEDOUT
        if wasConnected, !hasTimedOut { return Expired() }
        let text = "etcd at \(member): \(String(cString: curl_easy_strerror(code)))"
        switch code {
        case CURLE_PEER_FAILED_VERIFICATION:
            return StoreError.untrusted(
                "\(text); renew its certificate, or check ca= in DOWNPOUR_ETCD_URLS")
        case CURLE_SSL_CERTPROBLEM, CURLE_SSL_CACERT_BADFILE:
            return StoreError.badURL("\(text); check ca=, cert= and key= in DOWNPOUR_ETCD_URLS")
        default: return StoreError.unreachable(text)
        }
    }

    /// The codes are those of gRPC. etcd uses one code for several causes, so the text counts too.
    private func failure(_ problem: Problem) -> any Error {
        let (invalidArgument, permissionDenied, unauthenticated) = (3, 7, 16)
        let says = { (words: String) in problem.message.contains(words) }
        let text = "etcd at \(member): \(problem.message)"
        if problem.code == unauthenticated || (says("revision") && says("is old")) {
            return Expired()
        }
        if says("authentication is not enabled") { return LoginNotNeeded() }
        // Authentication was enabled meanwhile. The next connection logs in.
        if hasUnusedLogin, says("user name") { return Expired() }
        if problem.code == permissionDenied || says("authentication") || says("user name") {
            return StoreError.denied("\(text); check the login in DOWNPOUR_ETCD_URLS and its role")
        }
        if says("space exceeded") {
            return StoreError.full("\(text); compact and defragment etcd, and disarm its alarm")
        }
        guard problem.code == invalidArgument else { return StoreError.unreachable(text) }
        return StoreError.notForThis(
            "\(text); --max-txn-ops and --max-request-bytes must have at least their defaults")
    }

    private func configure(_ handle: CurlHandle) {
        handle.set(CURLOPT_CONNECTTIMEOUT_MS, connectTimeoutMs)
        if let path = address.authorityFile, !path.isEmpty { handle.trustOnly(path) }
        if let path = address.certificateFile, !path.isEmpty { handle.set(CURLOPT_SSLCERT, path) }
        if let path = address.keyFile, !path.isEmpty { handle.set(CURLOPT_SSLKEY, path) }
        if wasConnected { handle.forbidNewConnection() }
    }
}
