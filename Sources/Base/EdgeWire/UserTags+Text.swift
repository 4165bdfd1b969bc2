import EdgeMemory
public import EdgeTypes

extension UserTags {
    /// Reads `fan,vip`, or `-` for none. Allocates nothing unless it throws.
    public init(list text: UnsafeRawBufferPointer) throws(RESPRefusal) {
        self.init()
        if text.count == 1, text[0] == UInt8(ascii: "-") { return }
        var start = 0
        while start <= text.count {
            let end = text[start...].firstIndex(of: UInt8(ascii: ",")) ?? text.count
            let tag = UnsafeRawBufferPointer(rebasing: text[start..<end])
            guard (1...Text64.capacity).contains(tag.count), tag.allSatisfy({ $0 > 0x20 }) else {
                throw .argument(
                    "TAGS takes tags of 1-64 bytes without spaces, such as fan,vip, or - for none; "
                        + "not '\(String(decoding: text.prefix(80), as: UTF8.self))'")
            }
            guard count < Self.capacity else {
                throw .argument(
                    "TAGS takes at most \(Self.capacity) tags; give only those that your pools name"
                )
            }
            append(hash: Hash64.bytes(tag))
            start = end + 1
        }
    }

    /// - Precondition: the tag has at most 64 bytes.
    public func contains(_ tag: String) -> Bool { contains(hash: Hash64.text(Text64(tag))) }
}
