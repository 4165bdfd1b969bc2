import JSON

extension JSONObject {
    static func chat(id: String, user: [UInt8], text: [UInt8], atMs: Int64) -> [UInt8] {
        make {
            $0.add("type", "chat")
            $0.add("id", id)
            $0.add("user", text: user)
            $0.add("text", text: text)
            $0.add("at", atMs)
        }
    }
}
