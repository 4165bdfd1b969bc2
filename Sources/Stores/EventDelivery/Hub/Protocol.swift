import EdgeTypes

extension ProtocolVersion {
    package static let eventsFromMemory: UInt16 = 25
}
