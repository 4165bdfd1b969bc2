import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import NIOCore

extension CommandSpec {
    func subcommand(named word: String) -> CommandSpec? {
        let wanted = "\(name)|\(word.lowercased())"
        return subcommands.first { $0.name == wanted }
    }
}

/// CLIENT, CONFIG and COMMAND.
extension RESPConnection {
    /// Checks the subcommand and its arity against the table.
    ///
    /// - Returns: its name in lower case, or nil if it has had its reply: an error, or HELP.
    private func subcommand(of command: RESPCommand, _ bytes: RawSpan) -> String? {
        let spec = command.spec
        let given = word(bytes, 1)
        guard let found = spec.subcommand(named: given) else {
            let known = spec.subcommands.map { $0.title.dropFirst(spec.name.count + 1) }
            let list = known.joined(separator: ", ")
            refuse(
                RESPRefusal("ERR", "unknown subcommand '\(given)'; \(spec.title) supports \(list)"))
            return nil
        }
        guard found.accepts(loop.arguments.count) else {
            wrongArity(found.name)
            return nil
        }
        guard given.lowercased() == "help" else { return given.lowercased() }
        value(.array(spec.subcommands.map { .text("\($0.usage): \($0.help)") }))
        return nil
    }

    func client(_ bytes: RawSpan) {
        guard let verb = subcommand(of: .client, bytes) else { return }
        switch verb {
        case "setname":
            guard let given = name(bytes, 2) else { return refuseName() }
            clientName = given
            simple("OK")
        case "getname": value(clientName.isEmpty ? .null : .text(clientName.description))
        case "id": value(.integer(Int64(id)))
        case "setinfo": setInfo(bytes)
        case "info": value(.text(clientLine))
        case "no-evict", "no-touch":
            let mode = word(bytes, 2)
            guard ["on", "off"].contains(mode.lowercased()) else {
                return refuse(RESPRefusal("ERR", "syntax error: expected ON or OFF, not '\(mode)'"))
            }
            simple("OK")
        default:
            precondition(verb == "capa")
            simple("OK")
        }
    }

    private func setInfo(_ bytes: RawSpan) {
        let attribute = word(bytes, 2)
        let isName = attribute.lowercased() == "lib-name"
        guard isName || attribute.lowercased() == "lib-ver" else {
            return refuse(
                RESPRefusal("ERR", "Unrecognized option '\(attribute)'; use LIB-NAME or LIB-VER"))
        }
        let given = word(bytes, 3)
        guard given.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f }) else {
            return refuse(
                RESPRefusal(
                    "ERR", "\(attribute) cannot contain spaces, newlines or special characters."))
        }
        if isName { library.name = given } else { library.version = given }
        simple("OK")
    }

    /// The fields of Redis' CLIENT INFO. Clients expect the counters of its buffers too.
    private var clientLine: String {
        func text(_ address: SocketAddress?) -> String {
            guard let host = address?.ipAddress, let port = address?.port else { return "" }
            return host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
        }
        return """
            id=\(id) addr=\(text(context?.remoteAddress)) laddr=\(text(context?.localAddress)) \
            name=\(clientName) age=\((loop.nowMs - openedMs) / 1_000) idle=0 flags=N db=0 sub=0 \
            psub=0 multi=-1 qbuf=0 qbuf-free=0 argv-mem=0 obl=0 oll=0 omem=0 tot-mem=0 \
            cmd=client|info user=\(userName) resp=\(isRESP3 ? 3 : 2) lib-name=\(library.name) \
            lib-ver=\(library.version)

            """
    }

    func config(_ bytes: RawSpan) {
        if subcommand(of: .config, bytes) != nil { value(.map([])) }
    }

    func describeCommands(_ bytes: RawSpan) {
        let count = loop.arguments.count
        guard let verb = count > 1 ? subcommand(of: .command, bytes) : "info" else { return }
        var chosen: [CommandSpec?] = count > 2 ? [] : CommandDescription.all
        for index in 2..<max(2, count) {
            chosen.append(CommandDescription.find(word(bytes, index)))
        }
        switch verb {
        case "count": value(.integer(Int64(chosen.count)))
        case "list": value(.array(CommandDescription.all.map { .text($0.name) }))
        case "info": value(.array(chosen.map { $0.map(CommandDescription.info) ?? .null }))
        default:
            precondition(verb == "docs")
            var seen: Set<String> = []
            let specs = chosen.compactMap { $0 }.filter { seen.insert($0.name).inserted }
            let description = CommandDescription(isRESP3: isRESP3)
            answer { description.appendDocs(of: specs, to: &$0) }
        }
    }
}
