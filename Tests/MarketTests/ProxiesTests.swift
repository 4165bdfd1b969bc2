import HTTPCalls
import Testing

@Suite("Which calls use a proxy")
struct ProxiesTests {
    @Test(
        "loopback is recognised in each of its spellings",
        arguments: [
            ("http://127.0.0.1:7603/v1/status", true), ("http://127.8.9.10", true),
            ("https://ann:secret@LOCALHOST.:8443", true), ("http://shop.localhost", true),
            ("http://[::1]:7603", true), ("http://[::ffff:127.0.0.1]", true),
            ("http://0.0.0.0:7603", true), ("smtp://localhost:25", true),
            ("http://127.example.com", false), ("http://localhost.example.com", false),
            ("http://127.0.0.1@example.com", false), ("http://128.0.0.1", false),
            ("http://[fd00::1]", false), ("", false),
        ])
    func loopback(url: String, isLoopback: Bool) {
        #expect(Proxies.isLoopback(url) == isLoopback)
    }
}
