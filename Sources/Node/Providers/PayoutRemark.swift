import Foundation

/// The remark of a payout at WeChat Pay. It is the only text that a query gives back, so it ends
/// with the wallet, which lets the cashier book the payout after a restore.
///
/// A name that is too long is shortened to its kind's first letter, the mark of a `Form`, its region,
/// a colon, and the id in that form.
enum PayoutRemark {
    private enum Form: String, CaseIterable {
        case plain = ""
        /// The id is the payee's openid, which a query also gives back.
        case payee = "o"
        /// These hold 16 bytes in Base64.
        case hex = "x", uuid = "u", capitalUUID = "U"

        func packed(_ id: String) -> String {
            guard self != .plain, self != .payee else { return self == .plain ? id : "" }
            let digits = id.compactMap(\.hexDigitValue)
            let bytes = (0..<digits.count / 2).map {
                UInt8(16 * digits[2 * $0] + digits[2 * $0 + 1])
            }
            return String(Data(bytes).base64EncodedString().prefix(22))
        }

        func id(packed: String, payee: String) -> String {
            guard self != .plain, self != .payee else { return self == .plain ? packed : payee }
            var text = ""
            for (place, byte) in (Data(base64Encoded: packed + "==") ?? Data()).enumerated() {
                if self != .hex, [4, 6, 8, 10].contains(place) { text += "-" }
                text += String(0x100 + Int(byte), radix: 16).dropFirst()
            }
            return self == .capitalUUID ? text.uppercased() : text
        }
    }

    private static let characters = 32
    private static let kinds = ["user", "merchant", "platform"]

    /// The subject loses its colons, so that it cannot pass for a wallet.
    static func text(subject: String, wallet name: String, payee: String) -> String {
        let subject = subject.replacingOccurrences(of: ":", with: "：")
        let (kind, region, id) = parts(of: name[...])
        let shortened = Form.allCases.map {
            "\(kind.prefix(1))\($0.rawValue)\(region):\($0.packed(id))"
        }
        let ending = ([name] + shortened).first {
            $0.unicodeScalars.count <= characters
                && $0.unicodeScalars.allSatisfy(ProviderText.isPlain)
                && wallet(in: $0, payee: payee) == name
        }
        guard let ending else { return ProviderText.fitted(subject, to: characters) }
        let room = characters - ending.unicodeScalars.count
        return (room > 2 ? ProviderText.fitted(subject, to: room - 1) + " " : "") + ending
    }

    /// Empty if the remark names no wallet.
    static func wallet(in remark: String, payee: String) -> String {
        guard let colon = remark.firstIndex(of: ":") else { return "" }
        let space = remark[..<colon].lastIndex(of: " ")
        let ending = remark[(space.map(remark.index(after:)) ?? remark.startIndex)...]
        let (mark, region, id) = parts(of: ending)
        guard let kind = kinds.first(where: { $0.first == mark.first }),
            let form = Form(rawValue: String(mark.dropFirst()))
        else { return String(ending) }
        return "\(kind)\(region):\(form.id(packed: id, payee: payee))"
    }

    /// The region is empty, or begins with `@`.
    private static func parts(of name: Substring) -> (
        kind: Substring, region: Substring, id: String
    ) {
        let head = name.prefix { $0 != ":" }
        let kind = head.prefix { $0 != "@" }
        return (kind, head[kind.endIndex...], String(name[head.endIndex...].dropFirst()))
    }
}
