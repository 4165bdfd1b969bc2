import EdgeTypes

/// The end of a definition that needs `ProtocolVersion.draws`.
extension JournalCodec {
    static func writeRules(of definition: PoolDefinition, to sink: inout some JournalFieldSink) {
        sink.text(Text64(definition.eligibility.excludedTag))
        sink.integer(UInt8(definition.draw == nil ? 0 : 1))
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
        if reader.flag() {
            definition.draw = DrawRule(roundMs: reader.integer(), rounds: reader.integer())
            definition.draw?.createdMs = reader.integer()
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

    private static func readString(_ reader: inout JournalFieldReader) -> String {
        guard let text = String(validating: reader.text().bytes, as: UTF8.self) else {
            reader.fail()
            return ""
        }
        return text
    }
}
