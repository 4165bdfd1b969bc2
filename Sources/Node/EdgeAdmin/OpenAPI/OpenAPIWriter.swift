import EdgeTypes
import JSON

/// Writes an OpenAPI 3.1 document.
struct OpenAPIWriter {
    private var named: [String: Value] = [:]

    /// - Parameters:
    ///   - schemes: the HTTP authentication schemes, by their names in `security`.
    ///   - security: as that of an operation.
    static func yaml(
        title: String, description: String, port: Int, schemes: KeyValuePairs<String, String>,
        security: [String?], _ operations: [APIOperation]
    ) -> String {
        var writer = Self()
        let paths = Dictionary(grouping: operations, by: \.path).mapValues { operations in
            Value.map(operations.map { .init($0.method.lowercased(), writer.value($0)) })
        }
        let problem = object([
            "description": .text("What is wrong."),
            "content": writer.content("application/problem+json", Problem.schema),
        ])
        let schemes = schemes.map {
            Value.Field($0, object(["type": .text("http"), "scheme": .text($1)]))
        }
        let document = object([
            "info": object([
                "title": .text(title), "version": .text("1"), "description": .text(description),
            ]),
            "servers": .array([object(["url": .text("http://127.0.0.1:\(port)")])]),
            "security": value(security: security),
            "components": object([
                "securitySchemes": .map(schemes), "responses": object(["problem": problem]),
                "schemas": sorted(writer.named),
            ]),
            "paths": sorted(paths),
        ])
        return "openapi: 3.1.0" + yaml(document, depth: 0) + "\n"
    }

    /// The outer levels have a line for each key, and the inner ones are in flow style.
    private static func yaml(_ value: Value, depth: Int = .max) -> String {
        switch value {
        case .map(let fields) where depth < 5 && !fields.isEmpty:
            let start = "\n" + String(repeating: "  ", count: depth)
            return fields.map { field in
                let inner = yaml(field.value, depth: depth + 1)
                // YAML would read some of the deeper keys as a number or a boolean.
                let key = depth < 4 ? field.key : JSONWriter.quoted(field.key)
                return "\(start)\(key):\(inner.hasPrefix("\n") ? "" : " ")\(inner)"
            }.joined()
        case .map(let fields):
            let pairs = fields.map { "\(JSONWriter.quoted($0.key)): \(yaml($0.value))" }
            return "{\(pairs.joined(separator: ", "))}"
        case .array(let items): return "[\(items.map { yaml($0) }.joined(separator: ", "))]"
        case .text(let text): return JSONWriter.quoted(text)
        case .integer(let number): return "\(number)"
        case .boolean(let flag): return "\(flag)"
        case .null: return "null"
        }
    }

    private static func value(security: [String?]) -> Value {
        .array(security.map { name in name.map { object([$0: .array([])]) } ?? .map([]) })
    }

    private mutating func value(_ operation: APIOperation) -> Value {
        let parameters = operation.parameters.map { place, field in
            object([
                "name": .text(field.name), "in": .text(place),
                "required": .boolean(field.isRequired),
                "schema": value(field),
            ])
        }
        let body = object([
            "required": .boolean(operation.body.contains(where: \.isRequired)),
            "content": content("application/json", .object(name: nil, operation.body)),
        ])
        let reply =
            switch operation.reply {
            case .json(let schema): content("application/json", schema)
            case .text(let mediaType): content(mediaType, .text)
            case .bytes:
                content("application/octet-stream", .scalar("string", ["format": .text("binary")]))
            }
        let success = object(["description": .text(operation.replyHelp), "content": reply])
        let problem = object(["$ref": .text("#/components/responses/problem")])
        let tags = operation.tag.map { Value.array([.text($0)]) }
        return object([
            "operationId": .text(operation.name), "tags": tags, "summary": .text(operation.summary),
            "security": operation.security.map(Self.value(security:)),
            "parameters": .array(parameters), "requestBody": operation.body.isEmpty ? nil : body,
            "responses": object(["200": success, "400": problem, "default": problem]),
        ])
    }

    private mutating func content(_ mediaType: String, _ schema: Schema) -> Value {
        object([mediaType: object(["schema": value(schema)])])
    }

    private mutating func value(_ schema: Schema) -> Value { sorted(keywords(schema)) }

    private mutating func value(_ field: Schema.Field, hasTitle: Bool = false) -> Value {
        var keywords = keywords(field.schema)
        if hasTitle { keywords["title"] = .text(field.name) }
        if !field.help.isEmpty { keywords["description"] = .text(field.help) }
        return sorted(keywords)
    }

    private mutating func keywords(_ schema: Schema) -> [String: Value] {
        switch schema {
        case .scalar(let type, var keywords):
            keywords["type"] = .text(type)
            return keywords
        case .orNull(.scalar(let type, var keywords)):
            keywords["type"] = .array([.text(type), .text("null")])
            return keywords
        case .orNull(let schema): return keywords(.anyOf([schema, .scalar("null")]))
        case .anything: return [:]
        case .list(let item): return ["type": .text("array"), "items": value(item)]
        case .dictionary(let item):
            return ["type": .text("object"), "additionalProperties": value(item)]
        case .anyOf(let schemas): return ["anyOf": .array(schemas.map { value($0) })]
        case .oneOf(let schemas): return ["oneOf": .array(schemas.map { value($0) })]
        case .record(let type): return keywords(type.objectSchema)
        case .object(let name, let fields):
            let required = Value.array(fields.filter(\.isRequired).map { .text($0.name) })
            let properties = Value.map(fields.map { .init($0.name, value($0)) })
            return share(
                name, ["type": .text("object"), "required": required, "properties": properties])
        case .row(let name, let fields):
            let least = Value.integer(Int64(fields.count(where: \.isRequired)))
            let items = Value.array(fields.map { value($0, hasTitle: true) })
            return share(name, ["type": .text("array"), "minItems": least, "prefixItems": items])
        }
    }

    /// Moves a schema that has a name to the components, and refers to it.
    private mutating func share(_ name: String?, _ keywords: [String: Value]) -> [String: Value] {
        guard let name else { return keywords }
        let earlier = named.updateValue(sorted(keywords), forKey: name)
        precondition(earlier == nil || earlier == named[name], "two replies have the name \(name)")
        return ["$ref": .text("#/components/schemas/" + name)]
    }
}

/// Leaves out the keys whose value is nil.
private func object(_ pairs: KeyValuePairs<String, Value?>) -> Value {
    .map(pairs.compactMap { key, value in value.map { Value.Field(key, $0) } })
}

private func sorted(_ pairs: [String: Value]) -> Value {
    .map(pairs.sorted { $0.key < $1.key }.map { Value.Field($0.key, $0.value) })
}
