import HTTPTypes
import Hummingbird
import NIOCore

/// Serves the console's files. They are compiled into the program, hold no secret, and need no token.
enum ConsolePage {
    private static let policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
        + "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
        + "require-trusted-types-for 'script'"

    static func add(to router: Router<BasicRequestContext>) {
        let scripts: [(name: String, bytes: [UInt8])] = [
            ("api", PackageResources.api_js), ("app", PackageResources.app_js),
            ("chart", PackageResources.chart_js), ("cluster", PackageResources.cluster_js),
            ("dom", PackageResources.dom_js), ("events", PackageResources.events_js),
            ("format", PackageResources.format_js), ("forms", PackageResources.forms_js),
            ("metrics", PackageResources.metrics_js), ("overview", PackageResources.overview_js),
            ("pool", PackageResources.pool_js), ("pools", PackageResources.pools_js),
            ("rooms", PackageResources.rooms_js), ("shards", PackageResources.shards_js),
        ]
        serve("/", "text/html", PackageResources.index_html, router)
        serve("/console/style.css", "text/css", PackageResources.style_css, router)
        serve("/console/icon.svg", "image/svg+xml", PackageResources.icon_svg, router)
        for (name, bytes) in scripts {
            serve("/console/\(name).js", "text/javascript", bytes, router)
        }
    }

    private static func serve(
        _ path: String, _ type: String, _ bytes: [UInt8], _ router: Router<BasicRequestContext>
    ) {
        let body = ByteBuffer(bytes: bytes)
        let headers: HTTPFields = [
            .contentType: type + "; charset=utf-8", .cacheControl: "no-store",
            .xContentTypeOptions: "nosniff", .contentSecurityPolicy: policy,
        ]
        router.get(RouterPath(path)) { _, _ in
            Response(status: .ok, headers: headers, body: .init(byteBuffer: body))
        }
    }
}
