public import CMariaDB
import COpenSSL
import Glibc

/// An error of a server or of the client library.
public struct MySQLError: Error {
    public let code: UInt32
    public let message: String

    public var failure: MySQLFailure { MySQLFailure(code: code) }
}

/// One connection of libmariadb. It blocks, is used by one thread at a time, and never reconnects.
public final class MySQLHandle {
    /// Where to connect, and how.
    public struct Target {
        public var host: String?
        public var port = 0
        /// The path of a Unix socket, which is used instead of the host.
        public var socket: String?
        public var user = ""
        public var password = ""
        public var database = ""
        public var connectSeconds = 10
        /// The longest wait for the next bytes.
        public var replySeconds = 30
        /// The caller must also check `isEncrypted`: some versions of the library go on without TLS.
        public var usesTLS = false
        public var verifiesServer = false
        /// True if a certificate that the `authorityFile` vouches for need not name the host.
        public var ignoresHostName = false
        public var authorityFile: String?
        public var certificateFile: String?
        public var keyFile: String?
        /// True to let `send` take several statements.
        public var allowsPipelines = false

        public init() {}
    }

    /// The cells of a row. They are valid until the next row is read.
    public struct Cells {
        public let count: Int
        @usableFromInline let values: UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>
        @usableFromInline let lengths: UnsafeMutablePointer<UInt>
        fileprivate let result: UnsafeMutablePointer<MYSQL_RES>

        /// Nil for NULL.
        @inlinable public subscript(column: Int) -> UnsafeRawBufferPointer? {
            precondition(column >= 0 && column < count, "the query has no such column")
            // SAFETY: a row has `count` cells, and as many lengths.
            guard let start = values[column] else { return nil }
            return UnsafeRawBufferPointer(start: start, count: Int(lengths[column]))
        }

        public var columnNames: [String] {
            // SAFETY: a result has `count` fields.
            (0..<count).map { String(cString: mysql_fetch_fields(result)[$0].name) }
        }
    }

    /// For the library's prepared statements, which must be closed before this object is released.
    public let pointer: UnsafeMutablePointer<MYSQL>

    /// The library must be initialised once before threads use it. Writing to a TLS connection that
    /// the server has closed must be an error, not a signal.
    private static let library: Bool = {
        var held = sigaction()
        sigaction(SIGPIPE, nil, &held)
        if held.__sigaction_handler.sa_handler == nil { signal(SIGPIPE, SIG_IGN) }
        return mysql_server_init(0, nil, nil) == 0
    }()

    /// Connects and signs in.
    public init(_ target: Target) throws(MySQLError) {
        guard Self.library, let made = mysql_init(nil) else {
            throw MySQLError(
                code: UInt32(CR_OUT_OF_MEMORY), message: "libmariadb cannot be initialised")
        }
        pointer = made
        set(MYSQL_OPT_CONNECT_TIMEOUT, UInt32(target.connectSeconds))
        set(MYSQL_OPT_READ_TIMEOUT, UInt32(target.replySeconds))
        set(MYSQL_OPT_WRITE_TIMEOUT, UInt32(target.replySeconds))
        set(MYSQL_OPT_RECONNECT, UInt8(0))
        set(MYSQL_OPT_LOCAL_INFILE, UInt32(0))
        set(MYSQL_SET_CHARSET_NAME, text: "utf8mb4")
        // Otherwise `localhost` means a socket, whatever port was asked for.
        let kind = target.socket == nil ? MYSQL_PROTOCOL_TCP : MYSQL_PROTOCOL_SOCKET
        set(MYSQL_OPT_PROTOCOL, kind.rawValue)
        mysql_options4(pointer, MYSQL_OPT_CONNECT_ATTR_ADD, "program_name", "downpour")
        // Since 3.4, libmariadb may verify by default, and then rejects a server without TLS.
        let verifies = target.usesTLS && target.verifiesServer
        set(MYSQL_OPT_SSL_VERIFY_SERVER_CERT, UInt8(verifies ? 1 : 0))
        if target.usesTLS {
            set(MYSQL_OPT_SSL_ENFORCE, UInt8(1))
            set(MYSQL_OPT_SSL_CA, text: target.authorityFile)
            set(MYSQL_OPT_SSL_CERT, text: target.certificateFile)
            set(MYSQL_OPT_SSL_KEY, text: target.keyFile)
        }
        if verifies, target.ignoresHostName, target.authorityFile != nil { ignoreHostName() }
        let flags =
            UInt(CLIENT_FOUND_ROWS) | (target.allowsPipelines ? UInt(CLIENT_MULTI_STATEMENTS) : 0)
        let connected = mysql_real_connect(
            pointer, target.host, target.user, target.password, target.database,
            UInt32(target.port), target.socket, flags)
        guard connected != nil else { throw lastError }
    }

    deinit { mysql_close(pointer) }

    private var usesOpenSSL: Bool {
        var library: UnsafePointer<CChar>?
        return mariadb_get_info(pointer, MARIADB_TLS_LIBRARY, &library) == 0
            && library.map { String(cString: $0).hasPrefix("OpenSSL") } == true
    }

    /// When the server's certificate or one of its authorities ends, in Unix seconds. It is nil
    /// without TLS, and with a library that does not use OpenSSL.
    public var certificateEndSeconds: Int64? {
        guard isEncrypted, usesOpenSSL, mysql_get_client_version() < 40_000,
            let transport = pointer.pointee.net.pvio
        else { return nil }
        // SAFETY: in all versions 3, the eighth word of a `MARIADB_PVIO` is its `MARIADB_TLS`, whose
        // third is OpenSSL's connection. Their headers need others that are not installed.
        typealias Words = UnsafePointer<OpaquePointer?>
        guard let tls = Words(transport)[7], let ssl = Words(tls)[2],
            let chain = SSL_get0_verified_chain(ssl)
        else { return nil }
        return (0..<OPENSSL_sk_num(chain)).compactMap { index -> Int64? in
            var end = tm()
            let certificate = OpaquePointer(OPENSSL_sk_value(chain, index))
            return ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end) == 1
                ? Int64(timegm(&end)) : nil
        }.min()
    }

    /// The library has no option for this. Where neither way works, it goes on checking the name.
    private func ignoreHostName() {
        guard usesOpenSSL else { return }
        // Before 3.4, it checks the authority whenever it has a file. Later versions do not.
        guard mysql_get_client_version() >= 30_400 else {
            return set(MYSQL_OPT_SSL_VERIFY_SERVER_CERT, UInt8(0))
        }
        typealias Check = @convention(c) (UnsafePointer<OpaquePointer?>, UInt32) -> Int32
        let rejects: Check = { tls, _ in
            // SAFETY: the third pointer of a `MARIADB_TLS` is OpenSSL's connection. Its header
            // needs others that are not installed.
            let ssl = tls[2]
            let isTrusted =
                SSL_get_peer_cert_chain(ssl) != nil && SSL_get_verify_result(ssl) == X509_V_OK
            return isTrusted ? 0 : 1
        }
        // MARIADB_OPT_TLS_VERIFICATION_CALLBACK, which earlier headers lack.
        let option = mysql_option(rawValue: 7_031)
        _ = mysql_options(pointer, option, unsafeBitCast(rejects, to: UnsafeRawPointer.self))
    }

    private func set(_ option: mysql_option, _ value: some BitwiseCopyable) {
        // SAFETY: the library copies the value, whose type is the option's.
        withUnsafeBytes(of: value) { _ = mysql_options(pointer, option, $0.baseAddress) }
    }

    private func set(_ option: mysql_option, text: String?) {
        _ = text?.withCString { mysql_options(pointer, option, $0) }
    }

    public var isEncrypted: Bool { mysql_get_ssl_cipher(pointer) != nil }
    /// The library closes this descriptor when the connection fails.
    public var socket: Int32 { mysql_get_socket(pointer) }
    /// The server's number of this connection.
    public var number: UInt { mysql_thread_id(pointer) }
    /// The key that the last statement has generated.
    public var lastInsertedID: Int64 { Int64(truncatingIfNeeded: mysql_insert_id(pointer)) }
    /// The reason why the last call has returned false.
    public var lastError: MySQLError {
        MySQLError(code: mysql_errno(pointer), message: String(cString: mysql_error(pointer)))
    }

    public func ping() -> Bool { mysql_ping(pointer) == 0 }

    /// The text as a literal, in quotes.
    public func quoted(_ text: String) -> String {
        // Escaping doubles the length at most.
        var escaped = [UInt8](repeating: 0, count: 2 * text.utf8.count + 1)
        let count = mysql_real_escape_string(pointer, &escaped, text, UInt(text.utf8.count))
        return "'" + String(decoding: escaped.prefix(Int(count)), as: UTF8.self) + "'"
    }

    // MARK: Statements

    /// Sends statements, and waits for the first one's result. Each result must be taken with
    /// `changes` or `readRows`.
    ///
    /// - Returns: false if the statement has failed.
    public func send(_ sql: UnsafeRawBufferPointer) -> Bool {
        // SAFETY: the library reads so many bytes, and copies them.
        let start = sql.baseAddress?.assumingMemoryBound(to: CChar.self)
        return mysql_real_query(pointer, start, UInt(sql.count)) == 0
    }

    public func send(_ sql: String) -> Bool {
        var sql = sql
        return sql.withUTF8 { send(UnsafeRawBufferPointer($0)) }
    }

    public var hasMoreResults: Bool { mysql_more_results(pointer) != 0 }

    /// Waits for the next statement's result, and returns false if that statement has failed.
    public func nextResult() -> Bool { mysql_next_result(pointer) == 0 }

    /// Discards the result's rows, and returns how many rows the statement has changed or matched.
    public func changes() -> Int {
        if mysql_field_count(pointer) > 0, let result = mysql_store_result(pointer) {
            mysql_free_result(result)
        }
        return Int(truncatingIfNeeded: mysql_affected_rows(pointer))
    }

    /// Passes on the result's rows as they arrive. If `body` throws, the rest are discarded.
    ///
    /// - Returns: false if an error has ended the rows.
    public func readRows(_ body: (Cells) throws -> Void) rethrows -> Bool {
        guard let result = mysql_use_result(pointer) else { return mysql_errno(pointer) == 0 }
        defer { mysql_free_result(result) }
        let count = Int(mysql_num_fields(result))
        while let values = mysql_fetch_row(result), let lengths = mysql_fetch_lengths(result) {
            try body(Cells(count: count, values: values, lengths: lengths, result: result))
        }
        return mysql_errno(pointer) == 0
    }
}
