import EdgeTypes

/// The envelopes of domains, in journal entries and on the bus.
enum EnvelopeCodec {
    static func write(_ record: DomainRecord, to sink: inout some JournalFieldSink) {
        sink.integer(record.domain.rawValue)
        sink.integer(record.type)
        sink.integer(UInt8(record.origin == nil ? 0 : 1))
        if let origin = record.origin {
            sink.integer(origin.shard)
            sink.integer(origin.number)
        }
        sink.blob(record.bytes)
    }

    static func readRecord(_ reader: inout JournalFieldReader) -> DomainRecord {
        let domain = DomainID(rawValue: reader.integer())
        let type = reader.integer(UInt8.self)
        let origin =
            reader.flag()
            ? DomainRecord.Origin(shard: reader.integer(), number: reader.integer()) : nil
        return DomainRecord(domain: domain, type: type, bytes: reader.blob(), origin: origin)
    }

    static func write(_ command: DomainCommand, to sink: inout some JournalFieldSink) {
        sink.integer(command.domain.rawValue)
        sink.integer(command.verb)
        sink.blob(command.arguments)
    }

    static func readCommand(_ reader: inout JournalFieldReader) -> DomainCommand {
        DomainCommand(
            domain: DomainID(rawValue: reader.integer()), verb: reader.integer(),
            arguments: reader.blob())
    }

    static func write(_ batch: OutboxBatch, to sink: inout some JournalFieldSink) {
        sink.integer(batch.from)
        sink.integer(batch.to)
        sink.integer(batch.acknowledged)
        sink.integer(batch.forgotten)
        sink.integer(UInt16(batch.records.count))
        for record in batch.records { write(record, to: &sink) }
    }

    static func readBatch(_ reader: inout JournalFieldReader) -> OutboxBatch {
        var batch = OutboxBatch(
            from: reader.integer(), to: reader.integer(), acknowledged: reader.integer(),
            records: [])
        batch.forgotten = reader.integer()
        let count = Int(reader.integer(UInt16.self))
        if count > OutboxBatch.recordLimit { reader.fail() }
        for _ in 0..<count where reader.isIntact { batch.records.append(readRecord(&reader)) }
        return batch
    }
}
