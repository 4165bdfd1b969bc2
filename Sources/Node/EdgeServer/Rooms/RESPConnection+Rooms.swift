import EdgeMachine
import EdgeTypes
import EdgeWire
import Rooms

/// The commands that are declared by a `CommandSpec`, over RESP.
extension RoomCommand {
    static let byName = NameTable(allCases.map { ($0.spec.name, $0) })
    private static let specs = Dictionary(uniqueKeysWithValues: allCases.map { ($0, $0.spec) })

    var declared: CommandSpec { Self.specs[self] ?? spec }
}

extension RESPConnection {
    func submit(_ command: RoomCommand, _ bytes: RawSpan) {
        let spec = command.declared
        let count = loop.arguments.count
        guard spec.accepts(count) else {
            return refuse(
                RESPRefusal("ERR", "wrong number of arguments for '\(spec.name)' command"))
        }
        var words: [[UInt8]] = []
        for index in 1..<count {
            words.append(
                bytes.extracting(loop.arguments.range(index)).withUnsafeBytes { Array($0) })
        }
        do {
            let arguments = try CommandArguments(spec, words: words)
            try arguments.checkUsers(of: spec)
            let call = try command.call(arguments, settings: loop.shared.settings.rooms)
            loop.rooms.submit(call, for: .connection(ticket, isHTTP: false))
            sent()
        } catch {
            refuse(RESPRefusal("BADARG", error.description))
        }
    }
}
