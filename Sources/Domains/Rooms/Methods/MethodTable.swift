import JSON
import ViewerProtocol

/// What a hub needs of the methods' declarations for each call.
///
/// Each hub has its own, so that event loops do not contend for one reference count.
struct MethodTable {
    struct Entry {
        let method: ViewerMethod
        let key: StaticString
        let access: MethodSpec.Access
        /// The method's part of `MethodTable.fields`.
        let fields: Range<Int>
    }

    private var entries: [Entry] = []
    private(set) var fields: [MethodSpec.Field] = []

    static let unknown: ReplyError = {
        let names = ViewerMethod.allCases.map(\.spec.name)
        let list = names.dropLast().joined(separator: ", ") + " and " + names[names.count - 1]
        return .http(404, "no such method; there are \(list)")
    }()

    init() {
        for method in ViewerMethod.allCases {
            let (spec, first) = (method.spec, fields.count)
            fields += spec.fields
            entries.append(
                Entry(
                    method: method, key: spec.key, access: spec.access, fields: first..<fields.count
                ))
        }
    }

    /// Names are case-sensitive. O(methods), and the grab and the reserve come first.
    subscript(name: WireText) -> Entry? { entries.first { name.equals($0.key) } }
}
