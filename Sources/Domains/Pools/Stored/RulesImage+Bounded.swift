import EdgeMachine
import EdgeMemory
import EdgeTypes

extension RulesImage {
    /// Reads one draw of `boundedSections`.
    static func boundedDraw(_ reader: inout FieldReader) -> SliceDraw {
        let first = RoundName(reading: &reader)
        var draw = SliceDraw(
            name: first.sliceName, local: -1, startMs: reader.integer(in: 0...EntryHeader.latestMs))
        draw.firstOpenRound = first.number
        draw.hadLosers = reader.flag()
        let seed = reader.bits256()
        for _ in 0..<reader.integer(in: 0...DrawRule.mostRounds) {
            let least = (draw.rounds.last?.number ?? -1) + 1
            var round = DrawRound(
                number: reader.integer(in: least...max(least, DrawRule.roundLimit)),
                drawMs: reader.integer(), capacity: Int(reader.integer(in: 1...(1 << 32))))
            let order = DrawOrder(seed: seed, round: round.number)
            for _ in 0..<reader.integer(in: 0...Int64(round.capacity)) {
                var entrant = Entrant(reading: &reader)
                guard reader.isIntact else { return draw }
                entrant.rank = order.rank(of: entrant.name)
                round.shortlist.insert(entrant)
            }
            draw.rounds.append(round)
        }
        return draw
    }
}

extension PoolMachine {
    /// The part of a snapshot with a shard's bounded draws, behind their count.
    func boundedSections(_ bounded: [SliceDraw]) -> [any SnapshotSection] {
        var head = FieldWriter()
        var sections = [Self.section(Int64(bounded.count))]
        for draw in bounded {
            let name = draw.name
            let pool = pools.find(name.pool, slice: name.slice)?.pool
            let seed = pool.map { pools[$0].definition.seed } ?? .zero
            head.removeAll()
            RoundName(pool: name.pool, slice: name.slice, number: draw.firstOpenRound).write(
                to: &head)
            head.put(draw.startMs)
            head.put(flag: draw.hadLosers)
            head.put(seed)
            head.put(Int64(draw.rounds.count))
            sections.append(ByteSection(bytes: head.bytes))
            for round in draw.rounds {
                let (capacity, count) = (Int64(round.capacity), Int64(round.shortlist.count))
                sections.append(Self.section(round.number, round.drawMs, capacity, count))
                sections.append(
                    PagesSection(
                        totalBytes: round.shortlist.encodedBytes, pages: round.shortlist.pages[...]
                    ) { page, fields in
                        for entrant in page { entrant.write(to: &fields) }
                    })
            }
        }
        return sections
    }
}
