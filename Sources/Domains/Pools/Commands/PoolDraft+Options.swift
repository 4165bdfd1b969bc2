public import EdgeTypes
public import EdgeWire

/// Where a draft keeps an option. An empty text means that the pool lacks the option.
enum DraftField: @unchecked Sendable {
    // SAFETY: a key path to a property is immutable, and captures nothing.
    typealias Path<Stored> = WritableKeyPath<PoolDraft, Stored>

    case number(Path<Int64>)
    /// 0 means that the pool lacks the option.
    case numberOrNone(Path<Int64>)
    case text(Path<String>)
    /// A value of another type, as INFO spells it. `take` copies it from a command that gave it.
    case spelled(Path<String>, take: @Sendable (inout PoolDraft, PoolArguments) -> Void)

    var isNumber: Bool {
        switch self {
        case .number, .numberOrNone: true
        case .text, .spelled: false
        }
    }
}

/// A draft is the one definition that creates, shows, copies and replaces a pool. Each of these ways
/// into and out of it follows the `OptionDeclaration`s.
extension PoolDraft {
    /// The draft with the options that were given, and without those that were cleared.
    public func applying(_ given: PoolArguments) -> PoolDraft {
        var draft = self
        for declared in OptionDeclaration.all(of: kind.family) {
            if given.cleared.contains(declared.option) { draft.set(declared, number: 0, text: "") }
            switch declared.field {
            case .number(let path), .numberOrNone(let path):
                if let number = given.number(for: declared.argument.type) {
                    draft[keyPath: path] = number
                }
            case .text(let path):
                if let text = given.texts[declared.option] { draft[keyPath: path] = text }
            case .spelled(_, let take): take(&draft, given)
            }
        }
        return draft
    }

    /// An option's value as INFO shows it and a creation takes it; nil if the pool has none.
    public func value(of option: PoolOption) -> Value? {
        if option == .id { return name.isEmpty ? nil : .text(name.description) }
        let declared = OptionDeclaration.all(of: kind.family).first { $0.option == option }
        guard let declared else { return nil }
        switch declared.field {
        case .numberOrNone(let path) where self[keyPath: path] == 0: return nil
        case .number(let path), .numberOrNone(let path):
            return .integer(self[keyPath: path] / declared.unit)
        case .text(let path), .spelled(let path, _):
            let text = self[keyPath: path]
            return text.isEmpty ? nil : .text(text)
        }
    }

    /// Reads the definition in an INFO. The slices and the seed are left for a creation to choose.
    init?(_ info: InfoReader) {
        guard let name = Text64(info.text(PoolOption.id).utf8),
            let kind = PoolKind.allCases.first(where: { "\($0)" == info.text(PoolOption.kind) })
        else { return nil }
        self.init(emptyOf: kind, name: name)
        for declared in OptionDeclaration.all(of: kind.family) where info.has(declared.option) {
            set(declared, number: info.number(declared.option), text: info.text(declared.option))
        }
        (slices, seed) = (0, nil)
        // A copy must not lose regions that could not be read.
        guard info.has(PoolOption.regions) == (value(of: .regions) != nil) else { return nil }
    }

    private mutating func set(_ declared: OptionDeclaration, number: Int64, text: String) {
        switch declared.field {
        case .number(let path), .numberOrNone(let path):
            self[keyPath: path] = number * declared.unit
        case .text(let path), .spelled(let path, _): self[keyPath: path] = text
        }
    }
}

extension OptionDeclaration {
    /// A draft keeps a duration in milliseconds, and INFO shows it in seconds.
    fileprivate var unit: Int64 { if case .seconds = argument.type { 1_000 } else { 1 } }
}
