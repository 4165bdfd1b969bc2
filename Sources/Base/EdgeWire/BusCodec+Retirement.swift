import EdgeTypes

extension BusCodec {
    static func write(_ message: RetirementMessage, to sink: inout some JournalFieldSink) {
        switch message {
        case .archived(let slice):
            sink.integer(UInt8(0))
            JournalCodec.write(slice, to: &sink)
        case .verify(let nonce):
            sink.integer(UInt8(1))
            sink.integer(nonce)
        case .live(let nonce):
            sink.integer(UInt8(2))
            sink.integer(nonce)
        case .drop: sink.integer(UInt8(3))
        case .forget: sink.integer(UInt8(4))
        }
    }

    static func readRetirement(_ reader: inout JournalFieldReader) -> RetirementMessage? {
        switch reader.integer(UInt8.self) {
        case 0: .archived(JournalCodec.readRetiredSlice(&reader))
        case 1: .verify(nonce: reader.integer())
        case 2: .live(nonce: reader.integer())
        case 3: .drop
        case 4: .forget
        default: nil
        }
    }
}
