import EdgeTypes

/// The messages of draws that keep every entry.
extension BusCodec {
    static func write(_ poll: DrawPoll, to sink: inout some JournalFieldSink) {
        sink.integer(poll.id)
        write(poll.progress, to: &sink)
        sink.integer(UInt8(poll.countsEligible ? 1 : 0))
    }

    static func readDrawPoll(_ reader: inout JournalFieldReader) -> DrawPoll {
        DrawPoll(
            id: reader.integer(), progress: readProgress(&reader), countsEligible: reader.flag())
    }

    static func write(_ tally: DrawTally, to sink: inout some JournalFieldSink) {
        sink.integer(tally.poll)
        write(tally.progress, to: &sink)
        sink.integer(UInt8(tally.hasUnits ? 1 : 0) | UInt8(tally.wasEmpty ? 2 : 0))
        for number in [tally.entrants, tally.creditNumber, tally.returnNumber] {
            sink.integer(number)
        }
    }

    static func readDrawTally(_ reader: inout JournalFieldReader) -> DrawTally {
        var tally = DrawTally(poll: reader.integer(), progress: readProgress(&reader))
        let flags = reader.integer(UInt8.self)
        if flags > 3 { reader.fail() }
        (tally.hasUnits, tally.wasEmpty) = (flags & 1 != 0, flags & 2 != 0)
        tally.entrants = reader.integer()
        (tally.creditNumber, tally.returnNumber) = (reader.integer(), reader.integer())
        return tally
    }

    static func write(_ standing: DrawStanding, to sink: inout some JournalFieldSink) {
        sink.integer(standing.round)
        sink.integer(standing.phase.rawValue)
        sink.integer(UInt32(clamping: standing.entrants))
        sink.integer(standing.drawsAtMs)
    }

    static func readStandingWithDraw(_ reader: inout JournalFieldReader) -> SliceStanding {
        var standing = SliceStanding(quarantines: reader.integer(), isLost: reader.flag())
        standing.draw = readDrawStanding(&reader)
        return standing
    }

    static func readDrawStanding(_ reader: inout JournalFieldReader) -> DrawStanding {
        DrawStanding(
            round: reader.integer(), phase: readPhase(&reader),
            entrants: Int64(reader.integer(UInt32.self)), drawsAtMs: reader.integer())
    }

    private static func write(_ progress: DrawProgress, to sink: inout some JournalFieldSink) {
        sink.integer(progress.round)
        sink.integer(progress.phase.rawValue)
        sink.integer(progress.delayMs)
        let salt = progress.salt.words
        for word in [salt.0, salt.1, salt.2, salt.3] { sink.integer(word) }
    }

    private static func readProgress(_ reader: inout JournalFieldReader) -> DrawProgress {
        var progress = DrawProgress()
        (progress.round, progress.phase) = (reader.integer(), readPhase(&reader))
        progress.delayMs = reader.integer()
        progress.salt = Bits256(
            reader.integer(), reader.integer(), reader.integer(), reader.integer())
        if !progress.isValid { reader.fail() }
        return progress
    }

    private static func readPhase(_ reader: inout JournalFieldReader) -> DrawProgress.Phase {
        if let phase = DrawProgress.Phase(rawValue: reader.integer()) { return phase }
        reader.fail()
        return .ended
    }
}
