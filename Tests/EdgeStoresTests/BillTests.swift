import Testing

@testable import Bills

@Suite("Reading a provider's bill")
struct BillTests {
    private static let text = """
        交易时间,微信订单号,交易状态,手续费,订单金额
        2026-03-04 10:00:00,t1,SUCCESS,0.03,5.00
        总交易单数,订单总金额
        1,5.00

        """

    private func read(_ text: String, _ limits: Bill.Limits = .init()) throws -> Bill {
        try Bill(BillFile(content: Array(text.utf8)), day: nil, limits: limits)
    }

    @Test("every line counts towards the limit", arguments: ["\n", "\r\n", ",,\n", "# note\n"])
    func limitsLines(filler: String) throws {
        for text in [filler + Self.text, Self.text + filler] {
            #expect(try read(text, .init(lines: 5)).payments.fen == 500)
            #expect(throws: BillError.self) { try read(text, .init(lines: 4)) }
        }
    }

    @Test("a column of amounts must be in yuan", arguments: ["（分）", "(万元)", "(USD)"])
    func units(unit: String) throws {
        #expect(try read(Self.text.replacing("订单金额", with: "订单金额（元）")).payments.fen == 500)
        #expect(throws: BillError.self) {
            try read(Self.text.replacing("订单金额", with: "订单金额" + unit))
        }
    }

    @Test("every byte counts towards the limit")
    func limitsBytes() throws {
        let limits = Bill.Limits(bytes: Self.text.utf8.count)
        #expect(try read(Self.text, limits).payments.fen == 500)
        #expect(throws: BillError.self) { try read(Self.text + " ", limits) }
    }
}
