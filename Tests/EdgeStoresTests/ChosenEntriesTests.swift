import EdgeLedger
import EdgeTypes
import Testing

@testable import EdgeReconciler

@Suite("The journals of replicas as one")
struct ChosenEntriesTests {
    /// One shard's entries in each journal: an epoch, and the sequences that it has of it.
    private typealias Lane = [(epoch: UInt32, sequences: ClosedRange<UInt64>)]

    /// What is offered, as (epoch, sequence), where the journals are read until nothing new comes.
    private func offered(
        _ lanes: [Lane], mark: (epoch: UInt32, sequence: UInt64), andLater: Bool = true
    ) -> [[UInt64]] {
        var runs = EpochRuns()
        var headers: [EntryHeader] = []
        for lane in lanes {
            runs.beginLane()
            for (epoch, sequences) in lane {
                for sequence in sequences {
                    let header = EntryHeader(shard: 3, epoch: epoch, sequence: sequence, timeMs: 0)
                    runs.add(header)
                    headers.append(header)
                }
            }
        }
        var marks = WatermarkTable()
        marks[3] = Watermark(epoch: mark.epoch, sequence: mark.sequence, timeMs: 0)
        let chosen = ChosenEntries(runs, marks, andLater: andLater)
        var found: [[UInt64]] = []
        var before = -1
        while found.count > before {
            before = found.count
            for header in headers {
                let count = chosen.count
                guard case .ship = chosen.verdict(header), chosen.count > count else { continue }
                found.append([UInt64(header.epoch), header.sequence])
            }
        }
        return found
    }

    @Test("each entry up to the watermark comes once, of the epoch that was committed")
    func committed() {
        // The first died with two entries that nobody else had.
        let lanes: [Lane] = [[(1, 1...5)], [(1, 1...3), (2, 4...6)]]
        let found = offered(lanes, mark: (2, 6))
        #expect(found == [[1, 1], [1, 2], [1, 3], [2, 4], [2, 5], [2, 6]])
    }

    @Test("an audit hears what the store is still to take, a store that is fed does not")
    func later() {
        let lanes: [Lane] = [[(1, 1...5)], [(1, 1...3), (2, 4...6)]]
        #expect(offered(lanes, mark: (1, 2)).last == [2, 6])
        #expect(offered(lanes, mark: (1, 2), andLater: false).last == [1, 2])
    }

    @Test("what lies behind a gap above the watermark is left out: it is on its way to a disk")
    func gap() {
        let lanes: [Lane] = [[(1, 1...4)], [(1, 7...9)]]
        #expect(offered(lanes, mark: (1, 3)) == [[1, 1], [1, 2], [1, 3], [1, 4]])
        #expect(offered([[(1, 7...9)]], mark: (0, 0)).isEmpty)
    }

    @Test("the entries of a dead node's last epoch are not above what others went on with")
    func dropped() {
        let lanes: [Lane] = [[(1, 1...9)], [(1, 1...3), (2, 4...5)]]
        #expect(offered(lanes, mark: (2, 5)).last == [2, 5])
        // Nor do they fill a gap in what others have.
        let learner: Lane = [(2, 8...9)]
        #expect(offered(lanes + [learner], mark: (2, 5)).last == [2, 5])
    }

    @Test("after a loss the shard goes on with the number that its epoch gives")
    func loss() throws {
        let anew = try #require(EntryHeader.afterLoss(epoch: 3))
        let lanes: [Lane] = [[(1, 1...4)], [(1, 1...2), (3, anew...(anew + 1))]]
        #expect(offered(lanes, mark: (1, 4)).suffix(2) == [[3, anew], [3, anew + 1]])
        #expect(offered(lanes, mark: (3, anew + 1)).count == 6)
    }

    @Test("a claim that was restored with the epoch of the loss after it is offered")
    func restoredClaim() throws {
        let anew = try #require(EntryHeader.afterLoss(epoch: 3))
        let lanes: [Lane] = [[(1, 1...4), (3, 5...5), (3, anew...anew)]]
        #expect(offered(lanes, mark: (3, anew)).suffix(3) == [[1, 4], [3, 5], [3, anew]])
        #expect(offered(lanes, mark: (1, 4)).suffix(3) == [[1, 4], [3, 5], [3, anew]])
    }
}
