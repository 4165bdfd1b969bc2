import EdgeCluster
import EdgeMemory
import EdgeTypes

/// Mutants of membership that are played by altering a correct member's settings and messages.
extension GossipWorld {
    var alteredConfiguration: MembershipConfiguration {
        var configuration = scenario.configuration
        switch scenario.mutant {
        case .suspicionNeverEnds:
            // Longer than any run.
            configuration.suspicionFloorNs = 24 * 3_600_000_000_000
        case .confirmationsIgnored:
            // The shortest suspicion is as long as the longest.
            configuration.suspicionFloorNs *= UInt64(configuration.suspicionSpan)
            configuration.suspicionPercent *= configuration.suspicionSpan
            configuration.suspicionSpan = 1
        default: break
        }
        return configuration
    }

    /// Alters a decoded datagram, and its updates in the inbox, before the node receives them.
    func alter(_ datagram: inout GossipDatagram, for node: Int) {
        guard scenario.mutant != .none else { return }
        datagram.incarnation = altered(datagram.incarnation)
        alterInbox(from: datagram.sender, for: node)
    }

    /// Does the same for a message of a stream.
    func alter(_ message: inout GossipStreamMessage, for node: Int) {
        guard scenario.mutant != .none else { return }
        message.incarnation = altered(message.incarnation)
        message.versions = altered(message.versions)
        alterInbox(from: message.sender, for: node)
    }

    private func altered(_ incarnation: Incarnation) -> Incarnation {
        scenario.mutant == .incarnationNotRaised ? Incarnation(life: incarnation.life) : incarnation
    }

    private func altered(_ versions: ProtocolRange) -> ProtocolRange {
        guard scenario.mutant == .versionsIgnored else { return versions }
        return ProtocolRange(oldest: 1, newest: ProtocolVersion.newest)
    }

    private func alterInbox(from sender: BootID, for node: Int) {
        for index in inboxRecords.indices {
            inboxRecords[index].versions = altered(inboxRecords[index].versions)
        }
        let updates = (0..<inbox.count).map { inbox[$0] }
        inbox.removeAll()
        for var update in updates {
            switch (scenario.mutant, update.state) {
            case (.refutationIgnored, .suspect), (.refutationIgnored, .dead):
                if update.boot == places[node].boot { continue }
            case (.goodbyeForgotten, .left):
                if update.boot != sender { continue }
            case (.instantlyDead, .suspect):
                update = MembershipUpdate(
                    state: .dead, boot: update.boot, incarnation: update.incarnation,
                    record: update.record)
            default: break
            }
            update.incarnation = altered(update.incarnation)
            inbox.append(update)
        }
    }
}
