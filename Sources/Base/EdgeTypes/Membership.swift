/// Identifies one start of one process. It is different for each start, and never 0.
public typealias BootID = UInt64

/// Where a member's bus listens, for datagrams and for streams: an IPv6 address, or an IPv4
/// address in the form `::ffff:a.b.c.d`, and a port.
public struct MemberAddress: BitwiseCopyable, Hashable, Sendable {
    /// The address's first eight bytes in network order, read as a number.
    public var hostHigh: UInt64
    public var hostLow: UInt64
    public var port: UInt16

    @inlinable
    public init(hostHigh: UInt64, hostLow: UInt64, port: UInt16) {
        self.hostHigh = hostHigh
        self.hostLow = hostLow
        self.port = port
    }

    /// - Parameter ipv4: `127.0.0.1` is 0x7f000001.
    @inlinable
    public init(ipv4: UInt32, port: UInt16) {
        self.init(hostHigh: 0, hostLow: 0x0000_ffff_0000_0000 | UInt64(ipv4), port: port)
    }

    /// The four bytes of an IPv4 address; nil for an IPv6 address.
    @inlinable public var ipv4: UInt32? {
        hostHigh == 0 && (hostLow >> 32) == 0xffff ? UInt32(truncatingIfNeeded: hostLow) : nil
    }
}

/// A member's description of itself. It changes only together with the member's incarnation.
public struct MemberRecord: Hashable, Sendable {
    /// Unique in the cluster: two processes may use the same name only one after the other.
    public var name: Text64
    public var region: Text64
    public var zone: Text64
    public var boot: BootID
    public var address: MemberAddress
    public var httpPort: UInt16
    public var respPort: UInt16
    public var adminPort: UInt16
    public var versions: ProtocolRange

    public init(
        name: Text64, region: Text64 = Text64(), zone: Text64 = Text64(), boot: BootID,
        address: MemberAddress, httpPort: UInt16 = 0, respPort: UInt16 = 0,
        adminPort: UInt16 = 0,
        versions: ProtocolRange = ProtocolRange(
            oldest: ProtocolVersion.oldestPeer, newest: ProtocolVersion.newest)
    ) {
        self.name = name
        self.region = region
        self.zone = zone
        self.boot = boot
        self.address = address
        self.httpPort = httpPort
        self.respPort = respPort
        self.adminPort = adminPort
        self.versions = versions
    }
}

/// Orders the updates about a member: the higher value is the newer. The upper 32 bits are the
/// life, and the lower 32 bits count the suspicions refuted within that life.
///
/// A life is one process under a name. A process that starts under a name that was used before
/// takes the next life, so an earlier process can never overtake it by refuting suspicions.
public struct Incarnation: BitwiseCopyable, Hashable, Comparable, Sendable {
    public var rawValue: UInt64

    @inlinable
    public init(rawValue: UInt64) { self.rawValue = rawValue }

    @inlinable
    public init(life: UInt32, refutations: UInt32 = 0) {
        rawValue = (UInt64(life) << 32) | UInt64(refutations)
    }

    @inlinable public var life: UInt32 { UInt32(truncatingIfNeeded: rawValue >> 32) }
    @inlinable public var refutations: UInt32 { UInt32(truncatingIfNeeded: rawValue) }

    @inlinable
    public static func < (a: Incarnation, b: Incarnation) -> Bool { a.rawValue < b.rawValue }
}

/// A member's state, as one node sees it.
public enum MemberState: UInt8, BitwiseCopyable, Sendable, CaseIterable {
    case alive = 1
    /// The member missed a probe. It is declared dead unless it refutes the suspicion in time.
    case suspect = 2
    case dead = 3
    /// The member announced that it is leaving. This state is final for its boot.
    case left = 4
}

/// What happened to a member, as seen from one node.
public struct MemberEvent: BitwiseCopyable, Hashable, Sendable {
    public enum Kind: UInt8, BitwiseCopyable, Sendable, CaseIterable {
        /// The member is new, or was considered dead and is alive again.
        case joined = 1
        /// The member's record has changed: its address, ports, region, zone or versions.
        case updated
        case suspected
        /// A suspicion was refuted.
        case trusted
        case died
        case left
        /// A member that was dead or had left has been removed from the table.
        case forgotten
    }

    public var kind: Kind
    public var boot: BootID
    public var incarnation: Incarnation
    /// The member's index in the node's table. The index is reused once the member is forgotten or
    /// replaced.
    public var slot: UInt16

    @inlinable
    public init(kind: Kind, boot: BootID, incarnation: Incarnation, slot: UInt16) {
        self.kind = kind
        self.boot = boot
        self.incarnation = incarnation
        self.slot = slot
    }
}

/// A rejection in the membership protocol that should be reported to an operator.
public struct MembershipRejection: BitwiseCopyable, Hashable, Sendable {
    public enum Reason: UInt8, BitwiseCopyable, Sendable, CaseIterable {
        /// The two nodes have no protocol version in common.
        case disjointVersions = 1
        case otherCluster
        /// Another live process uses this node's name, so this node has stopped.
        case nameTaken
        /// The table is full of members that are alive or suspect.
        case tableFull
    }

    public var reason: Reason
    /// The boot of the other process. `address` and `versions` describe that process too.
    public var boot: BootID
    public var address: MemberAddress
    public var versions: ProtocolRange

    @inlinable
    public init(
        reason: Reason, boot: BootID, address: MemberAddress,
        versions: ProtocolRange = ProtocolRange(oldest: 0, newest: 0)
    ) {
        self.reason = reason
        self.boot = boot
        self.address = address
        self.versions = versions
    }
}

/// The limits of membership, each with what happens when it is reached.
public enum MembershipLimits {
    /// Most members that a node knows, including itself and dead members. Beyond it, the oldest
    /// member that is dead or has left is forgotten. If there is none, the new member is rejected
    /// (`tableFull`).
    public static let members = 4_096
    /// Most seed addresses through which a node joins. Further ones are ignored.
    public static let seeds = 64
    /// Longest datagram before encryption. Updates that do not fit go into a later datagram.
    public static let datagramBytes = 1_400 - sealBytes
    /// The most bytes that encryption adds to a datagram.
    public static let sealBytes = 64
    /// Longest message on a stream: 4,096 members with the longest names.
    public static let streamBytes = 1 << 20
    /// Most accusers that are recorded for one suspicion. Further accusers are ignored.
    public static let accusers = 4
    /// Most probes that a node relays at a time. A further request gets an immediate `nack`.
    public static let relays = 256
}
