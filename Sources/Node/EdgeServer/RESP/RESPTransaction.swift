import EdgeMachine
import EdgeMemory
import EdgeWire
import NIOCore
import Pools
import Rooms

/// The commands between MULTI and EXEC.
///
/// They are kept in RESP, and EXEC feeds them to the connection's decoder ahead of further input.
/// So they are checked, ordered and held back exactly as pipelined commands are.
struct RESPTransaction {
    static let commandLimit = 65_536
    static let byteLimit = 8 << 20

    enum State {
        case closed
        case queuing
        /// A command could not be queued, so EXEC will run none.
        case failed
        /// EXEC has been read, and some commands have not started yet.
        case running
    }

    fileprivate(set) var state = State.closed
    fileprivate var commands = ByteBuffer()
    fileprivate var count = 0

    /// True between MULTI and EXEC.
    var isOpen: Bool { state == .queuing || state == .failed }

    var queuedBytes: Int { commands.readableBytes }

    fileprivate mutating func fail() { self = RESPTransaction(state: .failed) }

    /// - Returns: false if a limit is exceeded. The transaction has then failed.
    fileprivate mutating func append(_ bytes: RawSpan, _ arguments: borrowing RESPArguments) -> Bool
    {
        guard state == .queuing else { return true }
        commands.writeString("*\(arguments.count)\r\n")
        for index in 0..<arguments.count {
            commands.writeString("$\(arguments.length(index))\r\n")
            bytes.extracting(arguments.range(index)).withUnsafeBytes { _ = commands.writeBytes($0) }
            commands.writeStaticString("\r\n")
        }
        count += 1
        if count > Self.commandLimit || commands.readableBytes > Self.byteLimit { fail() }
        return state == .queuing
    }
}

extension RESPConnection {
    /// Queues the decoded command in the open transaction.
    ///
    /// - Returns: false if the caller must handle it: it is never queued, or the caller rejects it.
    func queue(_ bytes: RawSpan) -> Bool {
        let command = RESPCommand.byName[bytes, loop.arguments.range(0)]
        let spec =
            command?.spec ?? PoolCommand.named(bytes, loop.arguments)?.spec
            ?? RoomCommand.byName[bytes, loop.arguments.range(0)]?.declared
            ?? DomainCommands.byName[bytes, loop.arguments.range(0)]?.spec
        guard let spec, role.includes(spec.role), isWellFormed(spec, bytes) else {
            transaction.fail()
            return false
        }
        switch command {
        case .multi, .exec, .discard, .watch, .quit, .reset: return false
        default: break
        }
        // The command is timed when EXEC runs it.
        begin(.untimed)
        if transaction.append(bytes, loop.arguments) {
            simple("QUEUED")
        } else {
            refuse(
                RESPRefusal(
                    "ERR",
                    "a transaction holds at most \(RESPTransaction.commandLimit) commands and "
                        + "\(RESPTransaction.byteLimit >> 20) MiB; split it, or pipeline the "
                        + "commands without MULTI"))
        }
        return true
    }

    private func isWellFormed(_ spec: CommandSpec, _ bytes: RawSpan) -> Bool {
        let count = loop.arguments.count
        guard count > 1, !spec.subcommands.isEmpty else { return spec.accepts(count) }
        return spec.subcommand(named: word(bytes, 1))?.accepts(count) ?? false
    }

    /// Runs MULTI, EXEC, DISCARD or WATCH. No rate limit applies to them: after a throttled MULTI,
    /// commands that the client meant to queue would run at once.
    ///
    /// - Returns: false for any other command.
    func transactionCommand(_ command: RESPCommand) -> Bool {
        guard command == .multi || command == .exec || command == .discard || command == .watch
        else { return false }
        guard command.info.accepts(loop.arguments.count) else {
            wrongArity(command.info.name)
            return true
        }
        switch (command, transaction.isOpen) {
        case (.multi, true): refuse(RESPRefusal("ERR", "MULTI calls can not be nested"))
        case (.multi, false):
            transaction.state = .queuing
            simple("OK")
        case (.exec, true): execute()
        case (.exec, false): refuse(RESPRefusal("ERR", "EXEC without MULTI"))
        case (.discard, true):
            endTransaction()
            simple("OK")
        case (.discard, false): refuse(RESPRefusal("ERR", "DISCARD without MULTI"))
        default:
            if transaction.isOpen { transaction.fail() }
            refuse(
                RESPRefusal(
                    "ERR",
                    "WATCH is not supported, since Downpour has no keys; each command checks "
                        + "and changes its pool in one step, so send it without WATCH"))
        }
        updateFastPath()
        return true
    }

    func endTransaction() {
        transaction = RESPTransaction()
        updateFastPath()
    }

    private func execute() {
        guard transaction.state == .queuing else {
            endTransaction()
            return refuse(
                RESPRefusal("EXECABORT", "Transaction discarded because of previous errors."))
        }
        transaction.state = .running
        // Stops the decoding of the input. When the pause ends, `runTransaction` comes first.
        pause(.barrier)
        // Each command adds exactly one reply to this array.
        let count = transaction.count
        answer { RESPEncoder.append(header: "*", count, to: &$0) }
    }

    /// Starts as many commands of a running transaction as may start now.
    ///
    /// - Returns: true if the connection may go on to decode its input.
    func runTransaction() -> Bool {
        guard transaction.state == .running else { return true }
        var commands = transaction.commands
        commands.moveReaderIndex(forwardBy: decode(commands))
        transaction.commands = commands
        if commands.readableBytes == 0 { endTransaction() }
        return transaction.state == .closed && !isFinishing && pauses.isDisjoint(with: .decoding)
    }
}
