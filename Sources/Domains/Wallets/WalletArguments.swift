import EdgeMachine
import EdgeMemory
import EdgeTypes
import Quantities

/// Reads the arguments of wallets' commands by their place, which is quicker than by their name.
extension CommandArguments {
    public func wallet(
        at place: Int, _ what: StaticString, mayBeEscrow: Bool = false
    ) throws(ArgumentError) -> WalletName {
        guard let name = read(at: place, { WalletName($0) }) else {
            throw ArgumentError("\(what) must be \(WalletName.rule)")
        }
        guard mayBeEscrow || name.kind != .escrow else {
            throw ArgumentError(
                "\(what) is \(name.quoted), but only its rain moves money in escrow")
        }
        return name
    }

    mutating func put(_ wallet: WalletName, at place: Int) {
        withUnsafeTemporaryAllocation(byteCount: WalletName.textCapacity, alignment: 1) {
            put(UnsafeRawBufferPointer(rebasing: $0[..<wallet.write(into: $0)]), at: place)
        }
    }

    /// Whole fen, or yuan with a unit.
    public func fen(
        at place: Int, _ what: StaticString, in range: ClosedRange<Fen> = 1...Limits.amountFen
    ) throws(ArgumentError) -> Fen {
        if let fen = number(at: place).flatMap({ Fen(exactly: $0) }), range.contains(fen) {
            return fen
        }
        let text = read(at: place) { String(decoding: $0, as: UTF8.self) } ?? ""
        do { return try Money.fen(text, in: range) } catch {
            throw ArgumentError("\(what): \(error)")
        }
    }

    /// True for `DETAILS yes`, in any case.
    func wantsDetails(at place: Int) -> Bool {
        read(at: place) { $0.first.map { $0 | 0x20 } } == UInt8(ascii: "y")
    }

    /// Empty if it was left out.
    func text(at place: Int, _ what: StaticString, mostBytes: Int) throws(ArgumentError) -> [UInt8]
    {
        guard let bytes = read(at: place, { Array($0) }) else { return [] }
        guard bytes.count <= mostBytes, String(validating: bytes, as: UTF8.self) != nil else {
            throw ArgumentError("\(what) must be at most \(mostBytes) bytes of UTF-8")
        }
        return bytes
    }

    /// - Parameters:
    ///   - isGift: viewers choose the ids of gifts, so those are kept apart from the back end's.
    ///   - values: a hash of the command and of all that a retry must repeat.
    func request(
        at place: Int, of payer: WalletName, isGift: Bool = false, values: UInt64
    ) throws(ArgumentError) -> RequestMark {
        let payer = isGift ? Hash64.keyed(payer.key, salt: 0x6769_6674) : payer.key
        let key = read(at: place) { id in
            id.count == 1 && id[0] == UInt8(ascii: "-") ? nil : Hash64.bytes(id, salt: payer)
        }
        guard let key else {
            throw ArgumentError("request is required, so that a retry does not pay twice")
        }
        return RequestMark(key: key, values: UInt32(Hash64.keyed(values, salt: payer) >> 32))
    }

    var paymentName: ProviderPayment.Name {
        ProviderPayment.Name(provider: name("provider"), payment: name("payment"))
    }
}

/// Why a command has failed.
struct WalletError: Error {
    var code: ErrorCode
    var text: String

    init(_ code: ErrorCode, _ text: String) {
        self.code = code
        self.text = text
    }
}
