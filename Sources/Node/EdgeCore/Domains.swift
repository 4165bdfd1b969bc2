import EdgeMachine
import Inboxes
import Locks
import Pools
import RateLimits
import Rooms
import Timers
import Wallets

extension Domain {
    /// The list of machines. The listeners, the admin API, the command line and the manual's
    /// reference take their commands from it.
    public static func all(
        timeZones: any TimeZoneRules = OnlyUTC(), hasStore: Bool = false,
        wallets: WalletSettings = WalletSettings()
    ) -> [Domain] {
        [
            .locks,
            .timers(zones: timeZones),
            .rateLimits,
            .access,
            .winners,
            .draws,
            .rooms,
            .inboxes(hasStore: hasStore),
            .wallets(wallets, hasStore: hasStore),
        ]
    }
}
