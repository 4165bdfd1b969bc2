import Glibc

/// The functions of librdkafka that the producer uses, loaded when they are first needed.
///
/// The signatures and constants are those of `rdkafka.h`, whose ABI is stable within `.so.1`.
// SAFETY: the members are immutable pointers to functions, and the library is never unloaded.
struct KafkaLibrary: @unchecked Sendable {
    typealias Handle = OpaquePointer
    typealias Text = UnsafePointer<CChar>
    typealias Buffer = UnsafeMutablePointer<CChar>

    static let loaded = Result<KafkaLibrary, SinkOptions.Problem> {
        () throws(SinkOptions.Problem) -> KafkaLibrary in try KafkaLibrary()
    }

    /// One byte each for the major, minor and patch numbers, and one for a pre-release.
    let version: @convention(c) () -> Int32
    let versionText: @convention(c) () -> Text
    let confNew: @convention(c) () -> Handle
    let confDestroy: @convention(c) (Handle) -> Void
    let confSet: @convention(c) (Handle, Text, Text, Buffer, Int) -> Int32
    let confSetEvents: @convention(c) (Handle, Int32) -> Void
    let confSetLogCallback: @convention(c) (Handle, UnsafeRawPointer?) -> Void
    let new: @convention(c) (Int32, Handle, Buffer, Int) -> Handle?
    let destroy: @convention(c) (Handle) -> Void
    let produce: @convention(c) (Handle, UnsafeRawPointer, Int) -> Handle?
    let headersNew: @convention(c) (Int) -> Handle
    let headerAdd: @convention(c) (Handle, Text, Int, Text, Int) -> Int32
    let headersDestroy: @convention(c) (Handle) -> Void
    let purge: @convention(c) (Handle, Int32) -> Int32
    let fatalError: @convention(c) (Handle, Buffer, Int) -> Int32
    let errorCode: @convention(c) (Handle) -> Int32
    let errorDestroy: @convention(c) (Handle) -> Void
    let codeText: @convention(c) (Int32) -> Text
    let mainQueue: @convention(c) (Handle) -> Handle
    let queuePoll: @convention(c) (Handle, Int32) -> Handle?
    let queueDestroy: @convention(c) (Handle) -> Void
    let eventType: @convention(c) (Handle) -> Int32
    let eventError: @convention(c) (Handle) -> Int32
    let eventErrorText: @convention(c) (Handle) -> Text
    let eventNextMessage: @convention(c) (Handle) -> UnsafeRawPointer?
    let eventDestroy: @convention(c) (Handle) -> Void

    private init() throws(SinkOptions.Problem) {
        guard let library = dlopen("librdkafka.so.1", RTLD_NOW | RTLD_LOCAL) else {
            throw Self.missing()
        }
        version = try Self.function("version", library)
        versionText = try Self.function("version_str", library)
        confNew = try Self.function("conf_new", library)
        confDestroy = try Self.function("conf_destroy", library)
        confSet = try Self.function("conf_set", library)
        confSetEvents = try Self.function("conf_set_events", library)
        confSetLogCallback = try Self.function("conf_set_log_cb", library)
        new = try Self.function("new", library)
        destroy = try Self.function("destroy", library)
        produce = try Self.function("produceva", library)
        headersNew = try Self.function("headers_new", library)
        headerAdd = try Self.function("header_add", library)
        headersDestroy = try Self.function("headers_destroy", library)
        purge = try Self.function("purge", library)
        fatalError = try Self.function("fatal_error", library)
        errorCode = try Self.function("error_code", library)
        errorDestroy = try Self.function("error_destroy", library)
        codeText = try Self.function("err2str", library)
        mainQueue = try Self.function("queue_get_main", library)
        queuePoll = try Self.function("queue_poll", library)
        queueDestroy = try Self.function("queue_destroy", library)
        eventType = try Self.function("event_type", library)
        eventError = try Self.function("event_error", library)
        eventErrorText = try Self.function("event_error_string", library)
        eventNextMessage = try Self.function("event_message_next", library)
        eventDestroy = try Self.function("event_destroy", library)
    }

    /// What to add to a failed SCRAM sign-in; empty if this version sends a correct nonce.
    var scramAdvice: String {
        guard version() < 0x0206_0100 else { return "" }
        return "; if the password is right, note that Kafka 4 rejects SCRAM from librdkafka "
            + "\(String(cString: versionText())): install 2.6.1 or later, from Debian 13, "
            + "Confluent's package repository or conda-forge. The tarball uses its own copy, "
            + "unless LD_LIBRARY_PATH names the folder of another, such as conda-forge's"
    }

    private static func function<Function>(
        _ name: String, _ library: UnsafeMutableRawPointer
    ) throws(SinkOptions.Problem) -> Function {
        guard let address = dlsym(library, "rd_kafka_" + name) else { throw missing() }
        // SAFETY: each member above has the C type of the function that it is loaded from.
        return unsafeBitCast(address, to: Function.self)
    }

    private static func missing() -> SinkOptions.Problem {
        let reason = dlerror().map { String(cString: $0) } ?? "not found"
        return SinkOptions.Problem(
            "--kafka-brokers needs librdkafka 1.6 or later (\(reason)); install the package "
                + "librdkafka1 on Debian or Ubuntu, or librdkafka on other systems")
    }
}
