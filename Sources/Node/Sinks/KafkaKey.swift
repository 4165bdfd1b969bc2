import EdgeTypes
import EventDelivery
import Foundation

extension QueuedEvent {
    /// The key of the event's record in Kafka, which chooses its partition. A claim's is its user,
    /// because all claims of a rain have the same subject.
    var kafkaKey: String {
        guard type == EventType.rainClaimed.rawValue else { return subject }
        // Decoding the whole event would cost more than producing it. A rain's name has no comma,
        // so the field cannot occur earlier.
        let (bytes, field) = (Array(json.utf8), Array(#","user":""#.utf8))
        let start = bytes.indices.first {
            bytes[$0] == UInt8(ascii: ",") && bytes[$0...].starts(with: field)
        }
        guard let start else { return subject }
        let user = bytes[(start + field.count)...].prefix { $0 != UInt8(ascii: "\"") }
        guard user.contains(UInt8(ascii: "\\")) else {
            return String(decoding: user, as: UTF8.self)
        }
        return (try? JSONDecoder().decode(Claim.self, from: Data(bytes)))?.data.user ?? subject
    }

    private struct Claim: Decodable {
        struct Fields: Decodable { let user: String }

        let data: Fields
    }
}
