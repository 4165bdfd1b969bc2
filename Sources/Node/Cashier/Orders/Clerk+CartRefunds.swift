import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Procedures
import Wallets

/// `REFUND.CREATE` of all that is left of a cart.
extension Clerk {
    /// How often a line's part is decided, if other refunds of the line overtake it.
    private static let attempts = 4

    /// Refunds the rest of each line, so a retry finishes what an error has interrupted.
    ///
    /// - Returns: one of those refunds, pending if any is, with the cart's id and the sum of them all.
    func refund(cart id: OrderID, _ request: RefundRequest) throws -> Repayment {
        // An earlier refund of one line under the caller's id must not pass for a part of this one.
        let name = Array("cart:\(request.name)".utf8).withUnsafeBytes { RequestID.shortened($0) }
        var parts: [Repayment] = []
        for line in Cart(id: id, lines: try once { try lineCount(of: id) }) {
            let part = try once { try refund(restOf: line, request, as: name.description) }
            if let part { parts.append(part) }
        }
        guard let part = parts.first(where: \.isOpen) ?? parts.first else {
            throw Rejection(.badArgument, "cart \(id.text) has nothing left to refund")
        }
        return part.shown(forCart: id, fen: parts.reduce(0) { $0 + $1.fen })
    }

    private func lineCount(of id: OrderID) throws -> Int {
        guard case .body(.map(let fields)) = try cart(id),
            case .array(let lines)? = fields.first(where: { $0.key == "orders" })?.value
        else { throw Rejection.missing(order: id.text) }
        return lines.count
    }

    /// Nil if the line has nothing left.
    private func refund(restOf line: OrderID, _ whole: RefundRequest, as name: String) throws
        -> Repayment?
    {
        var (request, problem) = (whole, Rejection.missing(order: line.text))
        request.name = name
        for _ in 0..<Self.attempts {
            request.id = cashier.id(.repayment, of: line.text, request.name)
            var view = try find(order: line.text, refund: request.name)
            let part = try decide(&view, for: request) { try OrderRules.rest(request, ofLine: $0) }
            guard let part else { return nil }
            do {
                let made = try refund(line, part)
                guard made.state == .failed else { return made }
                (request.name, problem) = (made.id, Rejection(.badArgument, made.reason))
            } catch let rejection as Rejection where rejection.isFinal {
                problem = rejection
            }
        }
        throw problem
    }
}
