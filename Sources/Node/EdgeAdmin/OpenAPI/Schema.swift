import EdgeMachine
import EdgeTypes
import JSON

/// The type of a JSON value in a request or a reply.
indirect enum Schema: Sendable {
    /// A JSON type, with further keywords of JSON Schema.
    case scalar(String, [String: Value] = [:])
    case anything
    case list(Schema)
    /// An object whose keys are data, such as the names of nodes.
    case dictionary(Schema)
    /// Generated code gives its class this name.
    case object(name: String?, [Field])
    /// An object with the properties of a struct.
    case record(any ReplyRecord.Type)
    /// An array whose items have fixed places.
    case row(name: String, [Field])
    case orNull(Schema)
    case anyOf([Schema])
    case oneOf([Schema])

    /// A property of an object, or an argument of a request.
    struct Field: Sendable {
        let name: String
        let schema: Schema
        var isRequired = false
        var help = ""

        static func required(_ name: String, _ schema: Schema = .text, _ help: String = "") -> Self
        {
            Self(name: name, schema: schema, isRequired: true, help: help)
        }

        static func optional(_ name: String, _ schema: Schema = .text, _ help: String = "") -> Self
        {
            Self(name: name, schema: schema, help: help)
        }
    }

    static let text = scalar("string")
    static let boolean = scalar("boolean")
    static let integer = scalar("integer", ["format": .text("int64")])

    static func integer(atLeast least: Int64) -> Self {
        scalar("integer", ["format": .text("int64"), "minimum": .integer(least)])
    }

    /// An integer that fits into 32 bits.
    static func count(_ range: ClosedRange<Int32>) -> Self {
        let (least, most) = (Int64(range.lowerBound), Int64(range.upperBound))
        return scalar("integer", ["minimum": .integer(least), "maximum": .integer(most)])
    }

    static func text(upTo length: Int64) -> Self {
        scalar("string", ["minLength": .integer(1), "maxLength": .integer(length)])
    }

    /// For requests only, because a generated client would fail on a new word in a reply.
    static func choice(_ words: [String]) -> Self {
        scalar("string", ["enum": .array(words.map(Value.text))])
    }

    /// The JSON form of what a command declares.
    init(_ type: ReplyType) {
        self =
            switch type {
            case .text: .text
            case .integer: .integer
            case .flag: .count(0...1)
            case .word(let words):
                .scalar("string", ["x-extensible-enum": .array(words.map(Value.text))])
            case .list(let item): .list(Self(item))
            case .map(let name, let fields): .object(name: name, Self.fields(fields))
            case .row(let name, let fields): .row(name: name, Self.fields(fields) { $0 })
            case .orNull(let type): .orNull(Self(type))
            case .either(let first, let second): .anyOf([Self(first), Self(second)])
            case .byFormat(_, let json): Self(json)
            }
    }

    static func fields(_ declared: [ReplyField], key: (String) -> String = JSONWriter.key)
        -> [Field]
    {
        declared.map { Field(name: key($0.name), schema: Self($0.type), isRequired: $0.isRequired) }
    }
}
