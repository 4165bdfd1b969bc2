import EdgeTypes
import Pools
import Testing

@Suite("User ids, their hash, and their place in a stock book")
struct TextUserTests {
    @Test(
        "digits that fit 64 bits are a number, and all else is text",
        arguments: [
            ("0", 0), ("007", 7), ("18446744073709551615", .max),
            (String(repeating: "0", count: 200) + "5", 5), ("18446744073709551616", nil),
            ("+5", nil), ("5 ", nil), ("５", nil), (String(repeating: "u", count: 128), nil),
        ] as [(String, UserID?)])
    func canonical(given: String, number: UserID?) throws {
        let name = try #require(UserName(given))
        #expect(name.description == (number.map { String($0) } ?? given))
        #expect((name.text == nil) == (number != nil))
    }

    @Test("nothing, more than 128 bytes and invalid UTF-8 are not users")
    func invalid() {
        var samples: [[UInt8]] = [
            [], Array(repeating: 0x61, count: 129), [0xc0, 0x80], [0xed, 0xa0, 0x80], [0xe9, 0x9b],
        ]
        for place in 0..<20 { samples.append((0..<20).map { $0 == place ? 0xff : 0x61 }) }
        for bytes in samples { #expect(bytes.withUnsafeBytes { UserName($0) } == nil, "\(bytes)") }
    }

    @Test("two spellings of one letter are two users")
    func bytesDecide() { #expect(UserText("\u{e9}") != UserText("e\u{301}")) }

    @Test(
        "the hash is SipHash-2-4, by its authors' test vectors",
        arguments: [
            (1, 0x74f8_39c5_93dc_67fd), (8, 0x93f5_f579_9a93_2462), (15, 0xa129_ca61_49be_45e5),
        ] as [(UInt8, UInt64)])
    func vectors(count: UInt8, expected: UInt64) throws {
        let key = SipHash(k0: 0x0706_0504_0302_0100, k1: 0x0f0e_0d0c_0b0a_0908)
        let text = try #require(Array(0..<count).withUnsafeBytes { UserText($0) })
        let hash = key(text)
        #expect(hash == expected)
    }

    @Test("a compaction and a snapshot keep the texts of the orders that stay")
    func compaction() throws {
        let shop = StockShop()
        let (old, kept) = (shop.open(units: 100), shop.open(units: 100))
        var expected: [OrderID: UserName] = [:]
        func reserve(_ slot: Int, _ user: UserID) -> OrderID {
            let decision = shop.book.decideReserve(
                slot: slot, user: user, quantity: 1, requestHash: 1, nowMs: shop.nowMs)
            guard case .reserve(var entry) = decision else { preconditionFailure("\(decision)") }
            let text = String(repeating: "雨", count: Int(user))
            entry.userText = user % 3 == 0 ? nil : UserText(text)
            shop.commit(.orderReserved(entry))
            if slot == kept {
                expected[entry.order] = entry.userText.map(UserName.text) ?? .number(user)
            }
            return entry.order
        }
        for user in 1...UserID(40) {
            _ = shop.pay(reserve(old, user), "p")
            _ = shop.pay(reserve(kept, user), "p")
        }
        shop.close(old)
        shop.archive(old)
        let before = shop.snapshot()
        #expect(before[4] == 4)
        while shop.book.needsCompaction { _ = shop.book.compact(records: 7) }
        #expect(shop.book.loggedOrders == 40)
        #expect(shop.snapshot() == before)
        let loaded = StockShop()
        try before.withUnsafeBytes { try loaded.book.loadSnapshot($0, sequence: 1_000) }
        for (order, name) in expected {
            #expect(shop.book.userName(of: order) == name)
            #expect(loaded.book.userName(of: order) == name)
        }
        shop.close(kept)
        shop.archive(kept)
        #expect(shop.snapshot()[4] == 3)
    }
}
