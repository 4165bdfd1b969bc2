import ArgumentParser
import ChildNodes
import Foundation
import NIOCore

/// `downpour market demo`.
struct Demo: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Runs the whole shop with its own node, a live show, goods and cars.",
        discussion: """
            It needs nothing else, and ignores the DOWNPOUR_… settings of the environment. It prints \
            the storefront's URL and the sign-ins of a host, a seller and an operator, and runs \
            until Ctrl-C. Browsers also connect to a second port on the same host, for rooms and \
            for payments with play money.
            """)
    static let databaseName = "market.sqlite"

    @Option(help: .init("The address to listen on.", valueName: "host:port"))
    var http = ListenAddress.standard

    @Option(
        help: .init(
            "A directory that keeps the data. By default it is temporary.", valueName: "dir"))
    var data: String?

    @Option(
        help: .init(
            "A file to write the address and the sign-ins to, once it serves.", valueName: "file"))
    var readyFile: String?

    @Flag(help: "A shop of shows and goods only, as with DOWNPOUR_MARKET_CARS=false.")
    var noCars = false

    func validate() throws {
        guard data != "" else { throw ValidationError("--data must name a directory.") }
    }

    func run() async throws {
        try await MarketCommand.reportingErrors {
            let executable = try DemoNode.findExecutable()
            let directory =
                data.map { URL(fileURLWithPath: $0) }
                ?? URL.temporaryDirectory.appending(path: "downpour-market-\(UUID().uuidString)")
            let secrets = try DemoSecrets.open(in: directory)
            let node = try DemoNode(
                executable: executable, directory: directory, isTemporary: data == nil,
                host: http.host, publicHost: hosts.first { !$0.hasPrefix("127.") } ?? hosts[0],
                secrets)
            do { try await serve(beside: node, in: directory, secrets) } catch {
                await node.stop()
                throw error
            }
            await node.stop()
        }
    }

    private func serve(beside node: DemoNode, in directory: URL, _ secrets: DemoSecrets)
        async throws
    {
        let listeners = try await node.waitUntilReady()
        let searchPath = directory.appending(path: "search.sqlite").path
        let platform = try await Platform(
            Settings(environment: [
                "DOWNPOUR_TOKEN_KEY": secrets.tokenKey,
                Settings.prefix + "DATABASE_URL": "sqlite:"
                    + directory.appending(path: Self.databaseName).path,
                Settings.prefix + "SEARCH_URL": "sqlite:" + searchPath,
                Settings.prefix + "EDGE": listeners.resp,
                Settings.prefix + "EDGE_ADMIN_URL": "http://\(listeners.admin)",
                EdgeAdminAPI.tokenVariable: DemoSecrets.eraseToken,
                Settings.prefix + "EDGE_PASSWORD": secrets.edgePassword,
                Settings.prefix + "EDGE_PUBLIC_URL": "ws://\(listeners.http)/v1/ws",
                Settings.prefix + "PAYMENT_PROVIDERS": "demo",
                // A visitor can then try a withdrawal.
                Settings.prefix + "SETTLEMENT_DAYS": "0",
                Settings.prefix + "CARS": String(!noCars),
                // Its one operator has no one to approve the refund of a car's deposit.
                Settings.prefix + "OPERATOR_DAILY_FEN": "100000000",
            ]))
        var registry = Registry(platform)
        try await Services.register(in: &registry, isDemo: true)
        try await Samples(platform: platform).install(secrets)
        try await SampleShow(platform: platform).install(in: &registry)
        // The first visitor's search must find the samples.
        try await Search.fillIndexes(platform)
        try await withThrowingTaskGroup(of: Void.self) { [registry] tasks in
            tasks.addTask {
                try await MarketServer(registry).run(on: http) {
                    announce($0, admin: listeners.admin, secrets, platform)
                }
            }
            tasks.addTask {
                try await node.waitForEnd()
                throw Unavailable("the demo's node", "it has ended")
            }
            defer { tasks.cancelAll() }
            try await tasks.next()
        }
    }

    private func announce(
        _ address: ListenAddress, admin: String, _ secrets: DemoSecrets, _ platform: Platform
    ) {
        let urls = hosts.map {
            $0 == address.host ? "http://\(address)/" : "http://\($0):\(address.port)/"
        }
        let text = """
            The market is at \(urls.joined(separator: " and "))

              host       \(SampleShow.hostEmail)       password \(secrets.sellerPassword)
              seller     \(Samples.sellerEmail)     password \(secrets.sellerPassword)
              operator   \(Samples.operatorEmail)   password \(secrets.operatorPassword)

            The node's console is at http://\(admin)/, with the token \(secrets.adminToken)

            Register in the storefront to join the show. Ctrl-C stops the demo\(data == nil ? " and removes its data" : "").

            """
        try? FileHandle.standardOutput.write(contentsOf: Data(text.utf8))
        guard let readyFile else { return }
        let fields = [
            "http": "\(address)", "sellerEmail": Samples.sellerEmail,
            "sellerPassword": secrets.sellerPassword,
            "console": "http://\(admin)/", "consoleToken": secrets.adminToken,
            "hostEmail": SampleShow.hostEmail, "hostPassword": secrets.sellerPassword,
            "operatorEmail": Samples.operatorEmail, "operatorPassword": secrets.operatorPassword,
        ]
        do {
            try MarketCommand.writeReadyFile(readyFile, fields)
            try FileManager.default.setAttributes(
                [.posixPermissions: 0o600], ofItemAtPath: readyFile)
        } catch {
            platform.log.error("cannot write the ready file", metadata: ["error": "\(error)"])
        }
    }

    /// A wildcard host stands for each IPv4 address of the machine.
    private var hosts: [String] {
        guard ["0.0.0.0", "::"].contains(http.host) else { return [http.host] }
        let hosts = ((try? System.enumerateDevices()) ?? []).compactMap { $0.address?.ipAddress }
            .filter { !$0.contains(":") }
        return hosts.isEmpty ? ["localhost"] : hosts
    }
}
