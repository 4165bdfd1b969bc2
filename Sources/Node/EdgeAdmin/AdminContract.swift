/// The admin API's contract, OpenAPI 3.1.
enum AdminContract {
    static let yaml: String = {
        var schemas = OpenAPISchemas()
        let commands = AdminOperation.contract(&schemas)
        return [head, "  schemas:", schemas.components, "paths:", withIDs(others), commands]
            .joined(separator: "\n")
    }()

    /// Names each operation after its method and its path, such as `getLossesRepair`.
    private static func withIDs(_ paths: String) -> String {
        var name = ""
        return paths.split(separator: "\n").map { line -> String in
            if line.hasPrefix("  /") {
                let words = line.split { !$0.isLetter && !$0.isNumber }.filter { $0 != "v1" }
                name = words.map { $0.prefix(1).uppercased() + $0.dropFirst() }.joined()
            }
            let methods = ["get", "post", "put", "patch", "delete"]
            guard let method = methods.first(where: { line.hasPrefix("    \($0):") }) else {
                return String(line)
            }
            let id = "operationId: \(method)\(name.isEmpty ? "Console" : name)"
            guard let brace = line.firstIndex(of: "{") else { return "\(line)\n      \(id)" }
            return "    \(method): {\(id), \(line[brace...].dropFirst())"
        }.joined(separator: "\n")
    }

    private static let head = """
        openapi: 3.1.0
        info:
          title: Downpour admin API
          version: "1"
          description: >-
            Operators' commands. Amounts are in fen, times in Unix milliseconds. Errors are
            RFC 9457 problem+json.
        servers:
          - url: http://127.0.0.1:7603
        security:
          - bearer: []
          - password: []
          - {}
        components:
          securitySchemes:
            bearer: {type: http, scheme: bearer}
            password: {type: http, scheme: basic}
          parameters:
            id: {name: id, in: path, required: true, schema: {type: string, maxLength: 64}}
            userId: {name: id, in: path, required: true, schema: {type: string, maxLength: 128}}
            key:
              name: Idempotency-Key
              in: header
              required: true
              schema: {type: string, maxLength: 255}
            seen:
              name: seen
              in: query
              description: >-
                Entries that the caller has seen, SHARD-SEQUENCE as events are named: the answer is
                not older, whichever replica of the store gives it.
              schema: {type: array, items: {type: string}}
          responses:
            problem:
              description: What is wrong.
              content:
                application/problem+json:
                  schema: \(OpenAPISchemas.reference("Problem"))
            done:
              description: Done, and durable.
              content:
                application/json:
                  schema: {type: object}
        """

    /// The routes that are not those of a declared command.
    private static let others = """
          /healthz:
            get: {responses: {"200": {description: The process lives.}}}
          /readyz:
            get:
              responses:
                "200": {description: It may get traffic.}
                "503": {$ref: "#/components/responses/problem"}
          /servingz:
            get:
              responses:
                "200": {description: "It is ready, and at least one shard can be served through it."}
                "503": {$ref: "#/components/responses/problem"}
          /metrics:
            get: {responses: {"200": {description: Prometheus text.}}}
          /v1/status:
            get: {responses: {"200": {$ref: "#/components/responses/done"}}}
          /v1/losses:
            get:
              summary: This node's shards that wait for a disk, or may have lost entries.
              responses: {"200": {$ref: "#/components/responses/done"}}
          /v1/losses/dismiss:
            post:
              summary: Removes this node's reports of possible losses, and lets debits go on.
              parameters: [{name: report, in: query, schema: {type: string}}]
              responses:
                "200": {$ref: "#/components/responses/done"}
                "409": {$ref: "#/components/responses/problem"}
          /v1/cluster:
            get:
              summary: The nodes of the cluster as this one sees them.
              parameters: [{name: probe, in: query, schema: {type: boolean}}]
              responses:
                "200": {$ref: "#/components/responses/done"}
                "404": {$ref: "#/components/responses/problem"}
          /v1/shards:
            get:
              summary: The nodes that hold each shard, whoever serves it first.
              responses:
                "200": {$ref: "#/components/responses/done"}
          /v1/store:
            get:
              summary: The path of the node's SQLite store, as `sqlite`; null for any other store.
              responses:
                "200": {$ref: "#/components/responses/done"}
                "403": {$ref: "#/components/responses/problem"}
          /v1/journal:
            get:
              summary: The files of the node's journal, for an audit elsewhere.
              responses:
                "200": {$ref: "#/components/responses/done"}
                "403": {$ref: "#/components/responses/problem"}
          /v1/journal/{id}:
            get:
              summary: At most 4 MiB of one of these files, without zeros at the end; nothing where only zeros follow.
              parameters:
                - {$ref: "#/components/parameters/id"}
                - {name: from, in: query, schema: {type: integer, minimum: 0}}
              responses:
                "200":
                  description: Bytes.
                  content:
                    application/octet-stream: {schema: {type: string, format: binary}}
                "403": {$ref: "#/components/responses/problem"}
                "404": {$ref: "#/components/responses/problem"}
        \(AdminBackup.contract)
        \(AdminClock.contract)
        \(AdminClusterStop.contract)
        \(AdminBalance.contract)
        \(AdminRepair.contract)
        \(AdminForget.contract)
        \(AdminUserData.contract)
          /v1/users/{id}/claims:
            get:
              summary: A user's claims, from the store or a replica of it.
              parameters:
                - {$ref: "#/components/parameters/userId"}
                - {name: rain, in: query, schema: {type: string}}
                - {name: count, in: query, schema: {type: integer, maximum: 10000}}
                - {$ref: "#/components/parameters/seen"}
              responses:
                "200": {$ref: "#/components/responses/done"}
                "503": {$ref: "#/components/responses/problem"}
          /v1/users/{id}/orders:
            get:
              summary: A user's orders, from the store or a replica of it.
              parameters:
                - {$ref: "#/components/parameters/userId"}
                - {name: count, in: query, schema: {type: integer, maximum: 10000}}
                - {$ref: "#/components/parameters/seen"}
              responses:
                "200": {$ref: "#/components/responses/done"}
                "503": {$ref: "#/components/responses/problem"}
          /v1/topology:
            get:
              summary: Who holds each shard, who should, and how far that has come.
              responses:
                "200": {$ref: "#/components/responses/done"}
                "404": {$ref: "#/components/responses/problem"}
            post:
              summary: Decide who should hold each shard; 409 where somebody else has meanwhile.
              requestBody:
                content:
                  application/json:
                    schema:
                      type: object
                      required: [version, members]
                      properties:
                        version: {type: integer}
                        members: {type: array, items: {type: array, items: {type: string}}}
                        shardsAtOnce: {type: integer}
                        bytesPerSecond: {type: integer}
                        ignoreFreeze: {type: boolean}
                        nodes: {type: array, items: {type: string}}
                        file: {type: string}
              responses:
                "200": {$ref: "#/components/responses/done"}
                "409": {$ref: "#/components/responses/problem"}
          /v1/topology/document:
            get:
              summary: The applied topology file, its history, and what each node runs with.
              responses:
                "200": {$ref: "#/components/responses/done"}
                "404": {$ref: "#/components/responses/problem"}
          /v1/topology/{action}:
            post:
              summary: pause, resume or abort the moves.
              parameters:
                - name: action
                  in: path
                  required: true
                  schema: {type: string, enum: [pause, resume, abort]}
              responses:
                "200": {$ref: "#/components/responses/done"}
                "409": {$ref: "#/components/responses/problem"}
          /v1/audit:
            post:
              summary: Compare the journal with the store.
              parameters:
                - {name: full, in: query, schema: {type: boolean}}
                - {name: cluster, in: query, schema: {type: boolean}}
              responses: {"200": {$ref: "#/components/responses/done"}}
        \(AdminSinks.contract)
        \(ConsoleRoutes.contract)
        \(SearchRoutes.contract)
        \(ShowRoutes.contract)
        \(AdminSessions.contract)
        \(AdminApprovals.contract)
        """
}
