import Foundation
import Testing

@testable import Market

@Suite("Typed ranges, names and imports")
struct CatalogTests {
    static let ranges: [(text: String, bounds: String)] = [
        ("10万以内", "price 0 10000000"), ("5-8万", "price 5000000 8000000"),
        ("十五万左右", "price 12000000 18000000"), ("不超过5.8w", "price 0 5800000"),
        ("x5 20万到30万", "price 20000000 30000000"), ("under 80000", "price 0 8000000"),
        ("3万公里以下", "km 0 30000"), ("两年内", "months 0 24"), ("2020年", ""), ("4wd", ""),
        ("续航600公里", ""), ("标致4008", ""), ("2018-2020", ""),
    ]

    @Test("amounts in a query become ranges, and other numbers stay words", arguments: ranges)
    func readsRanges(row: (text: String, bounds: String)) {
        var text = row.text
        let found = TypedRanges.extract(from: &text, forCars: true).map {
            "\($0.number) \($0.min) \($0.max)"
        }
        #expect(found.joined() == row.bounds)
        #expect((text == row.text) == found.isEmpty)
    }

    @Test("a listed name is found under each spelling")
    func findsNames() {
        let lexicon = Lexicon(
            StarterLists.entries + [ListEntry(kind: .cities, name: "吕梁市", aliases: [])])
        for text in ["寶馬", "ｂｍｗ", "Bao Ma"] { #expect(lexicon.entry(.brands, text)?.name == "宝马") }
        for text in ["吕梁", "lvliang"] { #expect(lexicon.entry(.cities, text)?.name == "吕梁市") }
        #expect(lexicon.entry(.cities, "宝马") == nil)
    }

    private func prices(_ text: String) throws -> [PriceRow] {
        try CSVTable(text, required: PriceRow.required, optional: PriceRow.optional)
            .map(PriceRow.init)
    }

    @Test(
        "a price list is read as spreadsheets write it",
        arguments: [
            "brand,series,model,yuan,retention\n宝马,3系,\"18\"\" M\",\"158,000.00\",35",
            "\u{FEFF}价格表\r\n\r\n品牌;车系;车型;新车价（万元）;保值率\r\n宝马; 3系 ;18\" M;15.8;35%\r\n;;;;\r\n",
            "Retention\tPrice\tBrand\tSeries\tModel\tNote\n35 ％\t￥15.8万\t宝马\t3系\t18\" M\t\"a\nb\"",
        ])
    func readsPrices(text: String) throws {
        let rows = try prices(text).map { "\($0.car) \($0.newPrice) \($0.retention ?? 0)" }
        #expect(rows == ["宝马 3系 18\" M 15800000 3500"])
    }

    @Test(
        "a price whose unit contradicts its column's is rejected with its line",
        arguments: [
            ("新车价(万)", "15.8元"), ("wan", "¥15元"), ("yuan,wan", "158000,16.8"),
            ("Price ($)", "158000"), ("yuan", "万15.8"),
        ])
    func rejectsUnits(heading: String, price: String) {
        let problem = #expect(throws: Problem.self) {
            try prices("brand,series,model,\(heading)\na,b,c,\(price)")
        }
        #expect(problem?.place?.line == 2)
    }

    @Test(
        "a price may repeat its column's unit",
        arguments: [
            ("新车价(万)", "15.8万元"), ("wan", "¥15.8"), ("yuan,wan", "158000元,15.8"),
            ("Price (¥)", "158000"), ("新车价(元)", "15.8万"),
        ])
    func acceptsUnits(heading: String, price: String) throws {
        let rows = try prices("brand,series,model,\(heading)\na,b,c,\(price)")
        #expect(rows.map(\.newPrice) == [15_800_000])
    }

    @Test("a cell has a limit, in any column", arguments: ["a,b,c,158000,", "b,c,158000,,"])
    func limitsCells(cells: String) throws {
        func sheet(marks: Int) -> String {
            let long = "x" + String(repeating: "\u{301}\u{316}", count: marks / 2)
            return "brand,series,model,yuan,note\n"
                + (cells.hasPrefix("a") ? cells + long : long + "," + cells)
        }
        for marks in [CSVTable.maxCellLength, 80_000] {
            #expect(
                #expect(throws: Problem.self) { try prices(sheet(marks: marks)) }?.place?.line == 2)
        }
    }

    @Test("a cell of the greatest length is read, and accents are composed")
    func composesCells() throws {
        let note = String(repeating: "注", count: CSVTable.maxCellLength)
        let rows = try prices("brand,series,model,yuan,note\nCitroe\u{308}n,b,c,158000,\(note)")
        #expect(rows.map { Array("\($0.car)".utf8) } == [Array("Citro\u{EB}n b c".utf8)])
    }

    @Test(
        "an ambiguous row is rejected with its line",
        arguments: ["15.8,35", "158000,0.35", "158,000,35", "\"15,8万\",35", "\"158000,35", ",35"])
    func rejectsAmbiguity(cells: String) {
        let problem = #expect(throws: Problem.self) {
            try prices("brand,series,model,yuan,retention\n\na,b,c,\(cells)")
        }
        #expect(problem?.detail.hasPrefix("line 3: ") == true)
        #expect(problem?.place?.line == 3)
    }
}
