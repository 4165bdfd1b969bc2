/// A librdkafka producer for one topic. Used from one thread at a time; its methods block.
final class KafkaProducer {
    /// A `rd_kafka_resp_err_t`; 0 is success.
    typealias Code = Int32

    private static let deliveryEvent: Int32 = 0x1
    private static let errorEvent: Int32 = 0x8
    private static let allBrokersDown: Code = -187
    private static let authenticationFailed: Code = -169
    private static let contentType = "application/cloudevents+json; charset=UTF-8"

    private let library: KafkaLibrary
    private let handle: KafkaLibrary.Handle
    private let queue: KafkaLibrary.Handle
    private let topic: String
    private let usesSCRAM: Bool
    /// The latest error about connections or the producer as a whole.
    var lastError: String?

    init(_ properties: [(String, String)], topic: String) throws(SinkOptions.Problem) {
        let library = try KafkaLibrary.loaded.get()
        let configuration = library.confNew()
        let size = 512
        var message = [CChar](repeating: 0, count: size)
        for (name, value) in properties {
            let result = library.confSet(configuration, name, value, &message, size)
            guard result != 0 else { continue }
            library.confDestroy(configuration)
            // The library's own message would repeat the value, which may be a secret.
            let fault = result == -2 ? "has no property" : "rejects the value of"
            throw SinkOptions.Problem("DOWNPOUR_KAFKA_PROPERTIES: librdkafka \(fault) \(name)")
        }
        library.confSetEvents(configuration, Self.deliveryEvent | Self.errorEvent)
        library.confSetLogCallback(configuration, nil)
        // On success the producer, which is type 0, owns the configuration.
        guard let handle = library.new(0, configuration, &message, size) else {
            library.confDestroy(configuration)
            let bytes = message.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
            throw SinkOptions.Problem(
                "DOWNPOUR_KAFKA_PROPERTIES: " + String(decoding: bytes, as: UTF8.self))
        }
        self.library = library
        self.handle = handle
        self.topic = topic
        usesSCRAM = properties.contains { $0.hasPrefix("sasl.mechanism") && $1.hasPrefix("SCRAM") }
        queue = library.mainQueue(handle)
    }

    deinit {
        // Drops the messages that are queued (1) or in flight (2).
        _ = library.purge(handle, 1 | 2)
        while let event = library.queuePoll(queue, 0) { library.eventDestroy(event) }
        library.queueDestroy(queue)
        library.destroy(handle)
    }

    func text(of code: Code) -> String { String(cString: library.codeText(code)) }

    /// The error that has stopped the producer. Its messages only report that they were purged.
    var stoppingError: String? {
        let size = 512
        var message = [CChar](repeating: 0, count: size)
        guard library.fatalError(handle, &message, size) != 0 else { return nil }
        return String(
            decoding: message.prefix { $0 != 0 }.map(UInt8.init(truncatingIfNeeded:)), as: UTF8.self
        )
    }

    /// Queues a message. Unless this fails, `poll` reports its result under `tag`.
    func produce(key: String, value: String, tag: Int) -> Code {
        // Given a single header instead of a list, librdkafka 2.0 frees it twice if the topic has an
        // error. A list belongs to the library only once the message is queued.
        let headers = library.headersNew(1)
        _ = library.headerAdd(headers, "content-type", -1, Self.contentType, -1)
        let texts = [topic, key, value]
        var bytes: [UInt8] = []
        var offsets: [Int] = []
        for text in texts {
            offsets.append(bytes.count)
            bytes.append(contentsOf: text.utf8)
            bytes.append(0)
        }
        // SAFETY: an `rd_kafka_vu_t` is a tag and a union of 64 bytes, which makes nine words on
        // 64-bit little-endian machines. The library copies all texts before it returns.
        return bytes.withUnsafeBytes { (buffer: UnsafeRawBufferPointer) -> Code in
            let base = Int(bitPattern: buffer.baseAddress)
            let at: [Int] = offsets.map { base + $0 }
            let (topicTag, valueTag, keyTag, opaqueTag, flagsTag, headersTag) = (1, 4, 5, 6, 7, 10)
            let copyFlag = 0x2
            let fields: [[Int]] = [
                [topicTag, at[0]], [keyTag, at[1], key.utf8.count],
                [valueTag, at[2], value.utf8.count], [opaqueTag, tag], [flagsTag, copyFlag],
                [headersTag, Int(bitPattern: headers)],
            ]
            var words: [Int] = []
            for field in fields { words += field + [Int](repeating: 0, count: 9 - field.count) }
            guard let error = library.produce(handle, words, fields.count) else { return 0 }
            defer { library.errorDestroy(error) }
            library.headersDestroy(headers)
            return library.errorCode(error)
        }
    }

    /// Waits for one batch of delivery reports or one error.
    func poll(timeoutMs: Int32) -> [(tag: Int, code: Code)] {
        guard let event = library.queuePoll(queue, timeoutMs) else { return [] }
        defer { library.eventDestroy(event) }
        let type = library.eventType(event)
        // The error of a single broker says more than the summary that follows it.
        if type == Self.errorEvent,
            lastError == nil || library.eventError(event) != Self.allBrokersDown
        {
            lastError = String(cString: library.eventErrorText(event))
            if usesSCRAM, library.eventError(event) == Self.authenticationFailed {
                lastError? += library.scramAdvice
            }
        }
        var reports: [(tag: Int, code: Code)] = []
        while type == Self.deliveryEvent, let message = library.eventNextMessage(event) {
            // SAFETY: an `rd_kafka_message_t` begins with `err`, and has `_private` at byte 64.
            let tag = message.load(fromByteOffset: 64, as: Int.self)
            reports.append((tag, message.load(as: Code.self)))
        }
        return reports
    }
}
