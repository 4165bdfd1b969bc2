import Testing

@testable import WordFilter

@Suite("The folding table")
struct FoldingTableTests {
    @Test("no folded symbol folds further")
    func isIdempotent() {
        let table = FoldingTable.shared
        let unstable = (0...UInt32(0x10FFFF)).filter { scalar in
            let symbol = table[scalar]
            guard symbol.kind == .expansion else { return table[symbol.value] != symbol }
            return table.expansions[Int(symbol.value)].contains {
                $0.kind == .expansion || table[$0.value] != $0
            }
        }
        #expect(unstable.isEmpty)
    }
}
