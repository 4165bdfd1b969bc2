extension AdminBackup {
    /// The routes' part of the OpenAPI document, indented as entries of `paths`.
    static var contract: String {
        let id = "{$ref: \"#/components/parameters/id\"}"
        let index = "{name: index, in: path, required: true, schema: {type: integer, minimum: 0}}"
        let from = "{name: from, in: query, schema: {type: integer, minimum: 0}}"
        let store = "{name: store, in: query, schema: {type: string, enum: [with, without]}}"
        let body = """
                  requestBody:
                    content:
                      application/json:
                        schema:
                          type: object
                          required: [id]
                          properties:
                            id: {type: string, pattern: "^[0-9a-fA-F]{1,32}$"}
                            lease: {type: integer, minimum: 1, maximum: 600, description: Seconds.}

            """
        return [
            "  /v1/backup:\n",
            operation("post", "Begins a backup, and pins the node's files.", [store]), body,
            "  /v1/backup/{id}:\n",
            operation("get", "Renews the backup's lease, as each of its requests does.", [id]),
            operation("delete", "Ends the backup.", [id]),
            "  /v1/backup/{id}/pause:\n",
            operation("post", "Stops the node for at most 500 ms.", [id]),
            "  /v1/backup/{id}/freeze:\n",
            operation("post", "Fixes the state of the store, during the pause.", [id]),
            "  /v1/backup/{id}/resume:\n",
            operation("post", "Ends the pause. Fails if the pause had reached its limit.", [id]),
            "  /v1/backup/{id}/files:\n",
            operation("get", "Lists the data directory as of the pause.", [id]),
            "  /v1/backup/{id}/files/{index}:\n",
            operation("get", "Up to 4 MiB of a listed file.", [id, index, from], isBinary: true),
            "  /v1/backup/{id}/rows:\n",
            operation("get", "The next rows of the store.", [id, from], isBinary: true),
        ].joined()
    }

    private static func operation(
        _ method: String, _ summary: String, _ parameters: [String], isBinary: Bool = false
    ) -> String {
        let success =
            isBinary
            ? "{description: Bytes; none at the end., content: {application/octet-stream: {}}}"
            : "{$ref: \"#/components/responses/done\"}"
        return """
                \(method):
                  summary: \(summary)
                  parameters: [\(parameters.joined(separator: ", "))]
                  responses:
                    "200": \(success)
                    default: {$ref: "#/components/responses/problem"}

            """
    }
}
