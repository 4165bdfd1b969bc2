public import NIOSSL
import Synchronization

/// The TLS settings of a listener, read from files and read again on demand.
public final class TLSHolder: Sendable {
    public struct ReadError: Error, CustomStringConvertible {
        public var description: String
    }

    public let certificatePath: String
    public let keyPath: String
    private let current: Mutex<Loaded>

    private struct Loaded {
        let context: NIOSSLContext
        let validSeconds: Range<Int>
    }

    /// How far the clock of a certificate's issuer may be ahead.
    private static let toleranceSeconds = 60

    /// - Throws: where the files cannot be read or do not belong together.
    public init(certificatePath: String, keyPath: String) throws(ReadError) {
        self.certificatePath = certificatePath
        self.keyPath = keyPath
        current = Mutex(try Self.read(certificatePath, keyPath))
    }

    /// Reads the files again. Connections made from now on use them; on an error the old ones
    /// stay. From any thread.
    ///
    /// - Parameter nowSeconds: a certificate that is not valid then does not replace one that is.
    public func reload(nowSeconds: Int? = nil) throws(ReadError) {
        let fresh = try Self.read(certificatePath, keyPath)
        if let nowSeconds, nowSeconds < validSeconds.upperBound {
            guard nowSeconds < fresh.validSeconds.upperBound else {
                throw ReadError(description: "\(certificatePath) has expired; renew it")
            }
            guard nowSeconds + Self.toleranceSeconds >= fresh.validSeconds.lowerBound else {
                throw ReadError(description: "\(certificatePath) is not valid yet")
            }
        }
        current.withLock { $0 = fresh }
    }

    public var context: NIOSSLContext { current.withLock { $0.context } }

    /// When the node's own certificate is valid, in Unix seconds.
    public var validSeconds: Range<Int> { current.withLock { $0.validSeconds } }

    /// - Throws: unless this is a PEM file of certificates.
    public static func checkAuthorities(at path: String) throws(ReadError) {
        guard (try? NIOSSLCertificate.fromPEMFile(path))?.isEmpty == false else {
            throw ReadError(description: "\(path) is not a readable PEM file of certificates")
        }
    }

    private static func read(
        _ certificate: String, _ key: String
    ) throws(ReadError) -> Loaded {
        do {
            let chain = try NIOSSLCertificate.fromPEMFile(certificate)
            guard !chain.isEmpty else {
                throw ReadError(description: "\(certificate): holds no certificate")
            }
            let privateKey = try NIOSSLPrivateKey(file: key, format: .pem)
            var configuration = TLSConfiguration.makeServerConfiguration(
                certificateChain: chain.map { .certificate($0) },
                privateKey: .privateKey(privateKey))
            configuration.minimumTLSVersion = .tlsv12
            configuration.applicationProtocols = []
            let (start, end) = (chain[0].notValidBefore, chain[0].notValidAfter)
            return Loaded(
                context: try NIOSSLContext(configuration: configuration),
                validSeconds: min(start, end)..<end)
        } catch let error as ReadError {
            throw error
        } catch {
            throw ReadError(description: "\(certificate), \(key): \(error)")
        }
    }
}
