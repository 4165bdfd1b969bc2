import EdgeTypes

/// The end of a definition with `needsDraws`.
extension JournalCodec {
    static func writeRules(of definition: PoolDefinition, to sink: inout some JournalFieldSink) {
        sink.text(Text64(definition.eligibility.excludedTag))
        sink.integer(definition.draw?.formatTag ?? 0)
        if let draw = definition.draw {
            for number in [draw.roundMs, draw.rounds, draw.createdMs] { sink.integer(number) }
        }
        sink.text(Text64(definition.group?.name ?? ""))
        if let group = definition.group { sink.integer(group.generation) }
        for tier in definition.tiers { sink.text(Text64(tier.prize)) }
    }

    static func readRules(into definition: inout PoolDefinition, _ reader: inout JournalFieldReader)
    {
        definition.eligibility.excludedTag = readString(&reader)
        let tag = reader.integer(UInt8.self)
        if tag > 2 { reader.fail() }
        if tag != 0 {
            definition.draw = DrawRule(roundMs: reader.integer(), rounds: reader.integer())
            definition.draw?.createdMs = reader.integer()
            definition.draw?.keepsEveryEntry = tag == 2
        }
        let group = readString(&reader)
        if !group.isEmpty {
            definition.group = GroupLink(name: group, generation: reader.integer())
        }
        for index in definition.tiers.indices {
            definition.tiers[index].prize = readString(&reader)
        }
        if !definition.needsDraws { reader.fail() }
    }

    static func write(_ clock: DrawClock, to sink: inout some JournalFieldSink) {
        sink.integer(clock.shiftMs)
        sink.integer(clock.pausedAtMs)
        sink.integer(UInt8(clock.wasStopped ? 1 : 0))
    }

    static func readDrawClock(_ reader: inout JournalFieldReader) -> DrawClock {
        let clock = DrawClock(
            shiftMs: reader.integer(), pausedAtMs: reader.integer(), wasStopped: reader.flag())
        if !clock.isValid || clock == DrawClock() { reader.fail() }
        return clock
    }

    private static func readString(_ reader: inout JournalFieldReader) -> String {
        guard let text = String(validating: reader.text().bytes, as: UTF8.self) else {
            reader.fail()
            return ""
        }
        return text
    }
}
