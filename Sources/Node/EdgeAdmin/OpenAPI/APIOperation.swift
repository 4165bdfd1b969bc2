/// One route, as OpenAPI describes it.
struct APIOperation: Sendable {
    enum Content: Sendable {
        case json(Schema)
        case text(mediaType: String)
        case bytes

        static let plain = text(mediaType: "text/plain")
    }

    let method: String
    var path: String
    var summary: String
    var reply: Content
    var replyHelp = "The reply."
    /// Nil for a name made of the method and the path, such as `getLossesRepair`.
    var id: String?
    var tag: String?
    /// A parameter of the path that is not listed here is a string.
    var pathParameters: [Schema.Field] = []
    var query: [Schema.Field] = []
    var headers: [Schema.Field] = []
    var body: [Schema.Field] = []
    /// The schemes that it accepts, if they are not the document's. A nil stands for no credentials.
    var security: [String?]?

    var name: String {
        let words = path.split { !$0.isLetter && !$0.isNumber }.filter { $0 != "v1" }
        return id ?? method.lowercased()
            + words.map { $0.prefix(1).uppercased() + $0.dropFirst() }.joined()
    }

    var parameters: [(place: String, field: Schema.Field)] {
        let inPath = path.split(separator: "/").filter { $0.hasPrefix("{") }.map {
            part -> Schema.Field in
            let name = String(part.dropFirst().dropLast())
            return pathParameters.first { $0.name == name } ?? .required(name)
        }
        return [("path", inPath), ("query", query), ("header", headers)].flatMap { place, fields in
            fields.map { (place, $0) }
        }
    }
}
