import EdgeCore
import EdgeMachine
import EdgeTypes
import Wallets

/// The routes of the client listener that are about money.
extension HTTPConnection {
    /// `GET /v1/wallet` and `GET /v1/wallet/history`.
    func readWallet(_ query: WalletCommand, of caller: TokenClaims) {
        var given = RequestTarget(fields.target).parameters
        given["wallet"] = WalletName.text(user: caller.name.utf8, in: caller.walletRegion)
        let command = query.declared
        current.shape = .pool
        loop.run(command, given) { [loop, ticket] in
            loop.deliver($0.ofRead.named(as: command.spec.reply), to: ticket)
        }
        awaitReply()
    }

    /// `POST /v1/payments/{provider}`. Its signature takes the place of a token.
    func takePayment(from provider: Text64, _ body: [UInt8]) {
        let settings = loop.shared.settings
        if let problem = loop.shared.paymentSecrets.value.problem(
            provider: provider.description, fields.webhook, body: body,
            nowMs: settings.clock().wallMs)
        {
            return refuse(problem)
        }
        let callback = body.withUnsafeBytes { bytes in
            Result { () throws(HTTPProblem) in try PaymentTake(provider: provider, body: bytes)
            }
        }
        switch callback {
        case .failure(let problem): refuse(problem)
        case .success(let callback):
            current.shape = .pool
            loop.run(callback) { [loop, ticket] in loop.deliver($0, to: ticket) }
            awaitReply()
        }
    }
}
