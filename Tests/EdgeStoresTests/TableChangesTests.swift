import EdgeMachine
import Testing

@testable import EdgeReconciler

@Suite struct TableChangesTests {
    private func merged(
        isAdditive: Bool, _ input: [(String, Int64, Int64?)]
    ) -> (written: [String], deleted: [String]) {
        var changes = TableChanges(
            Projection.Table(
                "t", schema: 1, keyColumns: 2, [("a", .user), ("b", .integer), ("c", .integer)],
                isAdditive: isAdditive))
        for (text, number, value) in input {
            changes.append(key: [.text(text), .integer(number)], value.map { [.integer($0)] })
        }
        changes.merge()
        func row(_ start: Int, _ count: Int) -> String {
            let cells = (start..<(start + count)).map { changes.value(at: $0) }
            return cells.map { $0.text ?? String($0.number ?? 0) }.joined(separator: " ")
        }
        return (changes.written.map { row($0, 3) }, changes.deleted.map { row($0, 2) })
    }

    @Test("the last change of a row counts, and rows come in the order of their keys' bytes")
    func lastChange() {
        let long = "0123456789abcdef"
        let found = merged(
            isAdditive: false,
            [
                ("b", 1, 1), (long + "z", 0, 2), ("b", -1, 3), ("b", 1, nil), (long + "y", 0, nil),
                ("a\0", 0, 4), ("a", 0, 5), (long + "y", 0, 6),
            ])
        #expect(found.written == [long + "y 0 6", long + "z 0 2", "a 0 5", "a\0 0 4", "b -1 3"])
        #expect(found.deleted == ["b 1"])
    }

    @Test("the changes of an additive row are summed")
    func sums() {
        let found = merged(
            isAdditive: true, [("a", 0, 5), ("b", 0, 1), ("a", 0, -7), ("a", 0, 10)])
        #expect(found.written == ["a 0 8", "b 0 1"])
    }
}
