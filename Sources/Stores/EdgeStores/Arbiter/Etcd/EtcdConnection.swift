import CCurl
import EdgeReconciler
import Foundation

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
    private let curl: UnsafeMutableRawPointer?
    private var headers: UnsafeMutablePointer<curl_slist>?
    private var received = Data()
    private var wasConnected = false
    /// True if the account has a login that etcd did not need when this connection was made.
    private var hasUnusedLogin = false

    private static let library = curl_global_init(Int(CURL_GLOBAL_SSL))
    private static let replyBytes = 64 << 20

    init(_ member: String, _ address: EtcdAddress, timeoutMs: Int) {
        precondition(Self.library == CURLE_OK, "libcurl cannot be initialised")
        self.member = member
        self.timeoutMs = timeoutMs
        curl = curl_easy_init()
        downpour_curl_set_long(curl, CURLOPT_NOSIGNAL, 1)
        downpour_curl_set_long(curl, CURLOPT_HTTP_VERSION, Int(CURL_HTTP_VERSION_1_1))
        downpour_curl_set_long(curl, CURLOPT_CONNECTTIMEOUT_MS, timeoutMs / 2)
        set(CURLOPT_NOPROXY, "*")
        let environment = ProcessInfo.processInfo.environment
        set(CURLOPT_CAINFO, address.authorityFile ?? environment["SSL_CERT_FILE"])
        if address.authorityFile != nil { downpour_curl_set_pointer(curl, CURLOPT_CAPATH, nil) }
        set(CURLOPT_SSLCERT, address.certificateFile)
        set(CURLOPT_SSLKEY, address.keyFile)
        add(header: "Content-Type: application/json")
        add(header: "Expect:")
        // A member without a leader then fails a request at once, and the next one is tried.
        add(header: "Grpc-Metadata-hasleader: true")
        setCallbacks()
    }

    deinit {
        curl_easy_cleanup(curl)
        curl_slist_free_all(headers)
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
                add(header: "Authorization: " + login.token)
            } catch is LoginNotNeeded {
                hasUnusedLogin = true
            }
        }
    }

    /// - Throws: `Expired` or `StoreError`. After `Expired` and `.unreachable`, the request may
    ///   have taken effect, or may do so later.
    func post<Reply: Decodable>(_ path: String, _ body: String) throws -> Reply {
        set(CURLOPT_URL, "\(member)/v3/\(path)")
        set(CURLOPT_COPYPOSTFIELDS, body)
        downpour_curl_set_long(curl, CURLOPT_TIMEOUT_MS, timeoutMs)
        defer { (received, wasConnected) = (Data(), true) }
        let code = curl_easy_perform(curl)
        guard code == CURLE_OK else { throw failure(code) }
        let status = downpour_curl_status(curl)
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
        case CURLE_PEER_FAILED_VERIFICATION, CURLE_SSL_CERTPROBLEM, CURLE_SSL_CACERT_BADFILE:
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

    private func set(_ option: CURLoption, _ value: String?) {
        guard let value, !value.isEmpty else { return }
        // SAFETY: libcurl copies strings.
        _ = value.withCString { downpour_curl_set_pointer(curl, option, $0) }
    }

    private func add(header: String) {
        headers = curl_slist_append(headers, header)
        downpour_curl_set_pointer(curl, CURLOPT_HTTPHEADER, headers)
    }

    private func setCallbacks() {
        // SAFETY: the callbacks run inside `curl_easy_perform`, while this object is alive.
        let this = Unmanaged.passUnretained(self).toOpaque()
        downpour_curl_set_pointer(curl, CURLOPT_WRITEDATA, this)
        downpour_curl_set_callback(curl, CURLOPT_WRITEFUNCTION) { bytes, _, count, this in
            let owner = Unmanaged<EtcdConnection>.fromOpaque(this!).takeUnretainedValue()
            guard let bytes, owner.received.count + count <= EtcdConnection.replyBytes else {
                return 0
            }
            owner.received.append(Data(bytes: bytes, count: count))
            return count
        }
        let onSocket: curl_sockopt_callback = { this, _, _ in
            let owner = Unmanaged<EtcdConnection>.fromOpaque(this!).takeUnretainedValue()
            return owner.wasConnected ? CURL_SOCKOPT_ERROR : CURL_SOCKOPT_OK
        }
        downpour_curl_set_pointer(curl, CURLOPT_SOCKOPTDATA, this)
        downpour_curl_set_pointer(
            curl, CURLOPT_SOCKOPTFUNCTION, unsafeBitCast(onSocket, to: UnsafeRawPointer.self))
    }
}
