import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Quantities

/// Reads one word of RESP by its type. Ids and plain digits are read without allocating.
extension PoolArguments {
    /// - Parameter place: the argument's place in the command's declaration, to name it in errors.
    mutating func read(
        _ type: PoolArgument.ValueType, _ bytes: RawSpan, _ range: Range<Int>,
        of command: PoolCommand, at place: Int
    ) throws(RESPRefusal) {
        let word = Word(range: range, command: command, place: place)
        switch type {
        case .pool: pool = try RESPRequests.name(bytes, range)
        case .order: order = try word.order(bytes)
        case .user: user = try RESPRequests.user(bytes, range)
        case .region: region = RegionKey.of(try RESPRequests.name(bytes, range))
        case .request: requestHash = try RESPRequests.requestHash(bytes, range)
        case .refundID:
            _ = try RESPRequests.requestHash(bytes, range)
            refundID = bytes.extracting(range).withUnsafeBytes { RequestID.shortened($0) }
        case .payment: payment = try word.printable(bytes)
        case .wallet: wallet = try word.wallet(bytes)
        case .feeWallet: feeWallet = try word.wallet(bytes)
        case .count(let field, let bounds, _):
            set(field, to: try RESPRequests.integer(bytes, range, bounds, word.label))
        case .fen(let field, let least):
            set(field, to: try RESPRequests.fen(bytes, range, least: least, word.label))
        case .seconds(let field): set(field, to: try word.holdMs(bytes))
        case .opens: set(.opensMs, to: try word.time(bytes, .opening))
        case .closes: set(.closesMs, to: try word.time(bytes, .closing))
        case .slices:
            if NameKey(bytes, range) == NameKey("auto") { return }
            let bounds = 1...Int64(Limits.slices)
            set(.slices, to: try RESPRequests.integer(bytes, range, bounds, word.label))
        case .seed:
            seed = Bits256(hex: word.string(bytes))
            if seed == nil { throw .argument("\(word.label) must be 64 hexadecimal digits") }
        case .regions where RegionRule.isAll(word.string(bytes)): hasAllRegions = true
        case .regions: regions = try word.regions(bytes)
        case .tiers:
            guard let list = Tier.list(word.string(bytes)) else {
                throw .argument(
                    "TIERS must be \(Tier.rule), not \(RESPRequests.quoted(bytes, range))")
            }
            tiers = list
        case .tag(let option):
            guard !range.isEmpty else { throw .argument("\(option.keyword) is empty; give a tag") }
            texts[option] = word.string(bytes)
        case .name(let option): texts[option] = try RESPRequests.name(bytes, range).description
        case .note: note = try RESPRequests.note(bytes, range)
        case .items:
            items = try bytes.extracting(range).withUnsafeBytes { (text) throws(RESPRefusal) in
                try CartItem.list(text)
            }
        case .amounts:
            amounts = try bytes.extracting(range).withUnsafeBytes { (text) throws(RESPRefusal) in
                try CartItem.amounts(text)
            }
        case .otherCart: otherCart = try word.order(bytes)
        case .tags: tags = try RESPRequests.tags(bytes, range)
        case .cursor:
            guard let text = RESPRequests.text(bytes, range), !text.isEmpty else {
                throw .argument("\(word.label) must be 0 or the cursor of the previous page")
            }
            cursor = text
        case .choice(let choice): choose(choice, at: try word.index(bytes, in: choice.words))
        }
    }
}

/// The value of one argument. Each method reads it as one type, or says what is wrong with it.
private struct Word {
    let range: Range<Int>
    let command: PoolCommand
    let place: Int

    private var argument: CommandSpec.Argument { command.spec.arguments[place] }

    /// The argument as the command's syntax writes it.
    var label: String { argument.hasKeyword ? argument.name.uppercased() : argument.name }

    func string(_ bytes: RawSpan) -> String {
        bytes.extracting(range).withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
    }

    /// A word that has the form of an order id but cannot be one gets `NOORDER`.
    func order(_ bytes: RawSpan) throws(RESPRefusal) -> OrderID {
        let word = bytes.extracting(range)
        if let order = word.withUnsafeBytes({ OrderID(text: $0) }) { return order }
        let isAlphanumeric = word.withUnsafeBytes { text in
            text.allSatisfy { (0x30...0x39).contains($0) || (0x61...0x7a).contains($0 | 0x20) }
        }
        let given = RESPRequests.quoted(bytes, range)
        guard range.count == OrderID.textBytes, isAlphanumeric else {
            throw .argument("\(given) is not an order id; an order id is 13 letters and digits")
        }
        throw RESPRefusal(ErrorCode.noOrder.token, "order \(given) does not exist; check the id")
    }

    func printable(_ bytes: RawSpan) throws(RESPRefusal) -> Text64 {
        guard let text = RESPRequests.text(bytes, range), RESPRequests.isPrintable(text) else {
            let given = RESPRequests.quoted(bytes, range)
            throw .argument("\(label) must be 1-64 printable bytes, not \(given)")
        }
        return text
    }

    func wallet(_ bytes: RawSpan) throws(RESPRefusal) -> WalletName {
        guard let name = bytes.extracting(range).withUnsafeBytes({ WalletName($0) }),
            name.kind != .escrow
        else { throw .argument("\(label) must be \(WalletName.rule)") }
        if let problem = bytes.extracting(range).withUnsafeBytes({ WalletName.paddingProblem($0) })
        {
            throw .argument(problem)
        }
        return name
    }

    func holdMs(_ bytes: RawSpan) throws(RESPRefusal) -> Int64 {
        try quantity(bytes) { text throws(QuantityError) in
            try Durations.seconds(text, in: 1...(Limits.holdMs / 1_000)) * 1_000
        }
    }

    func time(_ bytes: RawSpan, _ role: Moment.Role) throws(RESPRefusal) -> UnixMs {
        try quantity(bytes) { text throws(QuantityError) in
            RelativeTime.encoded(try Moment(text, as: role))
        }
    }

    /// `name=weight,name=weight…`
    func regions(_ bytes: RawSpan) throws(RESPRefusal) -> [RegionShare] {
        let weights = try quantity(bytes) { text throws(QuantityError) in try Counts.weights(text) }
        guard (1...Limits.regions).contains(weights.count) else {
            throw .argument("\(label) must be name=weight,… of at most \(Limits.regions)")
        }
        var shares: [RegionShare] = []
        for (text, weight) in weights {
            guard let name = Text64(text.utf8) else { throw .argument(PoolDraft.badRegion(text)) }
            shares.append(RegionShare(name: name, weight: UInt32(weight)))
        }
        return shares
    }

    /// Which of the words it is, in any case. A choice without a keyword is the last argument.
    func index(_ bytes: RawSpan, in words: [String]) throws(RESPRefusal) -> Int {
        let key = NameKey(bytes, range)
        if let index = words.firstIndex(where: { NameKey($0) == key }) { return index }
        let rule =
            argument.hasKeyword
            ? "\(label) is \(words.listed(with: "or"))"
            : "the last argument must be \(words.map { $0.uppercased() }.listed(with: "or"))"
        throw .argument("\(rule), not \(RESPRequests.quoted(bytes, range))")
    }

    private func quantity<Result>(
        _ bytes: RawSpan, _ read: (String) throws(QuantityError) -> Result
    ) throws(RESPRefusal) -> Result {
        do {
            return try read(string(bytes))
        } catch {
            throw .argument("\(label): \(error)")
        }
    }
}
