import DownpourClient
import HTTPTypes
import Hummingbird
import Logging

/// An error reply in the format of RFC 9457.
struct Problem: Error {
    let status: HTTPResponse.Status
    /// The end of the problem's `type`.
    let code: String
    let detail: String
    /// The field of the body, or the parameter, that is wrong.
    var field: String?
    /// The line of an uploaded file that is wrong, and `detail` without that line's number.
    private(set) var place: (line: Int, reason: String)?
    var headers: HTTPFields = [:]

    init(_ status: HTTPResponse.Status, _ code: String, _ detail: String, field: String? = nil) {
        self.status = status
        self.code = code
        self.detail = detail
        self.field = field
    }

    /// - Parameter rule: what follows the field's name, such as "must be an integer".
    static func invalid(_ field: String, _ rule: String) -> Problem {
        Problem(.badRequest, "invalid", "\(field) \(rule)", field: field)
    }

    static func notFound(_ thing: String) -> Problem {
        Problem(.notFound, "not-found", "\(thing) does not exist")
    }

    static func forbidden(_ detail: String) -> Problem { Problem(.forbidden, "forbidden", detail) }

    static func conflict(_ code: String, _ detail: String, field: String? = nil) -> Problem {
        Problem(.conflict, code, detail, field: field)
    }

    static func unauthorized(_ detail: String) -> Problem {
        var problem = Problem(.unauthorized, "unauthorized", detail)
        problem.headers[.wwwAuthenticate] = "Bearer"
        return problem
    }

    static func throttled(forMs waitMs: Int64) -> Problem {
        let seconds = waitMs / 1_000 + 1
        var problem = Problem(.tooManyRequests, "throttled", "too many requests; wait \(seconds) s")
        problem.headers[.retryAfter] = String(seconds)
        return problem
    }

    /// The same problem, about a line of an uploaded file.
    func at(line: Int) -> Problem {
        var problem = Problem(status, code, "line \(line): \(detail)", field: "body")
        problem.place = (line, detail)
        return problem
    }

    /// Turns any error into a reply. Causes that a client should not see go to the log.
    init(_ error: any Error, log: Logger) {
        switch error {
        case let problem as Problem: self = problem
        case let error as HTTPError where error.status == .notFound: self = .notFound("this route")
        case let error as HTTPError where error.status.code < 500:
            self.init(error.status, "invalid", error.status.reasonPhrase)
        case is Unavailable, is DownpourError:
            log.warning("request failed", metadata: ["error": "\(error)"])
            let part = (error as? Unavailable)?.part ?? "the edge"
            self.init(.serviceUnavailable, "unavailable", "\(part) is unavailable; try again")
            let wait = (error as? DownpourError)?.retryAfter ?? .zero
            headers[.retryAfter] = String(max(1, Int((wait / .seconds(1)).rounded(.up))))
        default:
            log.error("request failed", metadata: ["error": "\(error)"])
            self.init(.internalServerError, "internal", "the request failed; the log has the cause")
        }
    }

    var response: Response {
        struct Body: Encodable {
            let type: String
            let title: String
            let status: Int
            let detail: String
            let field: String?
            let line: Int?
            let reason: String?
        }
        let body = Body(
            type: "urn:downpour:problem:\(code)", title: status.reasonPhrase, status: status.code,
            detail: detail, field: field, line: place?.line, reason: place?.reason)
        var response = (try? Response.json(body, status: status)) ?? Response(status: status)
        response.headers[.contentType] = "application/problem+json"
        response.headers.append(contentsOf: headers)
        return response
    }
}
