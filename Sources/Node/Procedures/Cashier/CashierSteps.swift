import EdgeMachine
import EdgeTypes
import Wallets

/// A state machine of the cashier, without I/O. `Cashier.run` carries its moves out.
///
/// It may be lost after any move, and several may work on one trade. So each move must be safe to
/// repeat, and a trade that is still open starts the machine again through its shard's `TradeDue`.
protocol CashierSteps<Outcome>: Sendable {
    associatedtype Outcome: Sendable

    mutating func begin() -> CashierMove<Outcome>

    /// Takes the reply to the last move, which is never an error.
    mutating func resume(with answer: CoreAnswer) -> CashierMove<Outcome>

    /// Takes the error of the last move. With nil, the error ends the machine and is its reply.
    mutating func recover(from code: ErrorCode, _ text: String) -> CashierMove<Outcome>?
}

extension CashierSteps {
    func recover(from code: ErrorCode, _ text: String) -> CashierMove<Outcome>? { nil }
}

enum CashierMove<Outcome> {
    case perform(CashierAction)
    case end(Outcome)
    /// Ends the machine with this reply, and without an outcome.
    case fail(CoreAnswer)

    static func run(_ flow: Flow) -> Self { .perform(.flow(flow)) }
    static func reject(_ code: ErrorCode, _ text: String) -> Self { .fail(.error(code, text)) }
}

extension Cashier {
    /// Runs a machine, and then the flow with which it ends.
    func run(_ steps: some CashierSteps<Flow>) -> Flow { run(steps) { $0 } }

    func run<Steps: CashierSteps>(
        _ steps: Steps, then: @escaping @Sendable (Steps.Outcome) -> Flow
    ) -> Flow {
        var steps = steps
        let first = steps.begin()
        return run(first, of: steps, then: then)
    }

    private func run<Steps: CashierSteps>(
        _ move: CashierMove<Steps.Outcome>, of steps: Steps,
        then: @escaping @Sendable (Steps.Outcome) -> Flow
    ) -> Flow {
        switch move {
        case .end(let outcome): return then(outcome)
        case .fail(let error): return .reply(error)
        case .perform(let action):
            return flow(of: action).then { answer in
                var steps = steps
                let next: CashierMove<Steps.Outcome>? =
                    if case .error(let code, let text) = answer {
                        steps.recover(from: code, text)
                    } else {
                        steps.resume(with: answer)
                    }
                return next.map { run($0, of: steps, then: then) } ?? .reply(answer)
            }
        }
    }
}

/// The moves that machines share. Those about a trade reply with it, or with null.
extension Cashier {
    private static func reply(_ trade: Trade?) -> Flow { .reply(.body(trade?.value ?? .null)) }

    func reading(_ id: String) -> Flow { load(id) { trade, _ in Self.reply(trade) } }

    /// Replies with the earlier trade of this id instead, if there is one.
    func adding(_ trade: Trade) -> Flow { add(trade, then: Self.reply) }

    func editing(_ id: String, _ edit: @escaping @Sendable (inout Trade) -> Void) -> Flow {
        load(id) { trade, checked in
            trade.map { change($0, checked: checked, edit, then: Self.reply) } ?? Self.reply(nil)
        }
    }

    /// Does what can be done for a trade now.
    func advancing(_ trade: Trade) -> Flow {
        advance(trade).then { if case .error = $0 { .reply($0) } else { reading(trade.id) } }
    }

    /// Replies with a `ProviderResult`.
    func calling(_ call: ProviderCall, _ trade: Trade) -> Flow {
        Flow(.provider(call, trade), next: { .reply($0) })
    }

    /// Looks for the receipt of a provider's payment under each of these names.
    func findingReceipt(of transaction: String, under names: ArraySlice<String>) -> Flow {
        guard let name = names.first else { return Self.reply(nil) }
        let report = PaymentReport(provider: name, transaction: transaction, fen: 0)
        return load(receipt(for: report).id) { known, _ in
            known.map(Self.reply) ?? findingReceipt(of: transaction, under: names.dropFirst())
        }
    }

    /// Replies with true if a payment is counted under one of the names, with or without a receipt.
    func findingCount(of transaction: String, under names: ArraySlice<String>) -> Flow {
        guard let name = names.first else { return .reply(.body(.boolean(false))) }
        let (provider, payment) = (Text64(name), short(transaction))
        let next: @Sendable (Value) -> Flow = {
            $0 == .null
                ? findingCount(of: transaction, under: names.dropFirst())
                : .reply(.body(.boolean(true)))
        }
        let given = ["provider": provider.bytes, "payment": payment.bytes]
        return Flow(
            .send(WalletCommand.paymentFind.declared, given),
            body: { found in
                guard let seen = Self.place(found) else { return next(found) }
                let query = PaymentQuery.query(provider: provider, payment: payment, seen: seen)
                return Flow(.read(query) { .body($0.isEmpty ? .null : .integer(1)) }, body: next)
            })
    }
}
