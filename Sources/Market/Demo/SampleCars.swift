/// The demo's cars. The models exist; the prices, histories and comments are made up.
enum SampleCars {
    struct Car: Sendable {
        let submission: Submission
        let tags: [String]
    }

    /// Brand, series, model, the price when new in thousands of yuan, and three tags.
    private static let models: [(String, String, String, Int64, String)] = [
        ("宝马", "3系", "325Li", 340, "sedan luxury petrol"),
        ("Toyota", "RAV4", "2.5 Hybrid", 240, "suv family hybrid"),
        ("比亚迪", "海豚", "时尚版", 120, "hatchback city electric"),
        ("Tesla", "Model 3", "Long Range", 290, "sedan sporty electric"),
        ("别克", "GL8", "陆尊", 320, "mpv family petrol"),
        ("Ford", "Mustang", "2.3T", 370, "coupe sporty petrol"),
        ("宝马", "X3", "xDrive30i", 440, "suv luxury petrol"),
        ("Volkswagen", "Golf", "280TSI", 150, "hatchback city petrol"),
        ("奔驰", "C级", "C260L", 350, "sedan luxury petrol"),
        ("Honda", "Odyssey", "e:HEV", 270, "mpv family hybrid"),
        ("理想", "L7", "Pro", 330, "suv family hybrid"),
        ("BMW", "4 Series", "430i", 460, "coupe luxury petrol"),
        ("奥迪", "A4L", "40 TFSI", 320, "sedan luxury petrol"),
        ("Volvo", "XC60", "B5", 400, "suv luxury hybrid"),
        ("五菱", "缤果", "悦享款", 80, "hatchback city electric"),
        ("Mazda", "MX-5", "RF", 330, "coupe sporty petrol"),
        ("比亚迪", "汉", "EV 尊贵型", 230, "sedan family electric"),
        ("Tesla", "Model Y", "Standard", 260, "suv family electric"),
        ("丰田", "卡罗拉", "双擎", 140, "sedan city hybrid"),
        ("Mini", "Cooper", "S", 280, "hatchback sporty petrol"),
    ]
    private static let cities = ["北京", "上海", "杭州", "深圳", "成都", "广州", "武汉"]
    /// The end of a title, and a description.
    private static let chinese = [
        ("一手车", "个人一手车，全程4S店保养，记录齐全。两把钥匙，随时可以看车。"),
        ("全景天窗", "全景天窗，座椅加热，倒车影像。平时只在市区代步，内饰干净。"),
        ("刚做保养", "刚做完保养，四条轮胎都是新的。因为换车出售，欢迎预约试驾。"),
    ]
    private static let english = [
        (
            "one owner",
            "One owner, with a complete service history and both keys. Always kept in a garage."
        ),
        (
            "new tyres",
            "Four new tyres and fresh brakes. Used mostly for weekend trips on the motorway."
        ),
        (
            "well equipped",
            "Heated seats, a reversing camera and adaptive cruise control. Test drives are welcome."
        ),
    ]

    /// A comment with its rating, and the seller's reply.
    static let comments: [(text: String, rating: Int64, reply: String?)] = [
        ("试驾过了，车况和描述一致，底盘很安静。", 5, "谢谢！保养记录可以随时查看。"),
        (
            "Drives well. There is a small scratch on the rear bumper.", 4,
            "Thank you. The price allows for it."
        ),
        ("空间够用，价格还能再谈吗？", 4, nil),
        ("The seller was on time, and answered every question.", 5, nil),
        ("Good value, although the tyres will need replacing in a year or two.", 3, nil),
    ]

    /// Three cars of each model.
    static let all: [Car] = (0..<3 * models.count).map { index in
        let (brand, series, model, thousands, tags) = models[index % models.count]
        let (highlight, description) =
            (series.allSatisfy(\.isASCII) && brand.allSatisfy(\.isASCII) ? english : chinese)[
                index % 3]
        let months = Int64(8 + (index * 17) % 47)
        let km = months * Int64(6 + (index * 5) % 9) * 100
        var inspection = [Int64](repeating: 0, count: 6)
        if index % 3 == 1 { inspection[1 + index % 5] = index % 4 == 0 ? 2 : 1 }
        let (newPrice, retention): (Int64, Int64) = (thousands * 100_000, 3_500)
        let value = Valuation(
            newPrice: newPrice, km: km, months: months, inspection: inspection, retention: retention
        )
        // Within 4 % of the valuation, in steps of ¥100.
        let price = value.price * Int64(96 + index % 9) / 1_000_000 * 10_000
        let submission = Submission(
            title: "\(brand) \(series) \(model) · \(highlight)", description: description,
            brand: brand,
            series: series, model: model, city: cities[index % cities.count],
            price: price, newPrice: newPrice, km: km,
            months: months,
            inspection: inspection, retention: retention, units: index % 10 == 2 ? 3 : 1)
        return Car(submission: submission, tags: tags.split(separator: " ").map(String.init))
    }
}
