extension ShardLog {
    /// How many acknowledgements of an outbox may share a record. Release 0.9.0 reads only one.
    var acknowledgementsPerRecord: Int { spoken >= 27 ? OutboxProgress.mostPerRecord : 1 }
}
