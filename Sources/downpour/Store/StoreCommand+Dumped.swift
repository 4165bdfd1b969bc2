import ArgumentParser
import CLIShared
import EdgeAdmin

extension StoreCommand {
    struct Dumped: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Record that you have dumped the database since nodes were removed.",
            discussion: """
                An older dump can be completed only from the removed nodes' disks, so `cluster status` \
                warns until you run this. Begin the dump or snapshot after `topology apply` has ended. \
                A `downpour backup` that includes the store records itself.

                Exit code 1: shards are still moving, or the database at the store's address lacks entries.
                """)

        @OptionGroup var options: AdminOptions

        func run() async throws {
            options.done(try await options.client.require(AdminAPI.noteDump))
        }
    }
}
