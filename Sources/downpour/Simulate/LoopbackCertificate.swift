import CLILoad
import COpenSSL
import CapacitySimulator

/// A self-signed certificate for 127.0.0.1 that is valid for a day.
enum LoopbackCertificate {
    /// Writes the certificate and its key as PEM files.
    static func write(
        _ kind: Entrance.Certificate, certificate certificatePath: String, key keyPath: String
    ) throws {
        // SAFETY: each object is freed once, below; OpenSSL's functions accept nil for the others.
        let key =
            switch kind {
            case .ecdsa: SigningKey.p256.generate()
            case .rsa2048: SigningKey.rsa(bits: 2_048).generate()
            case .rsa4096: SigningKey.rsa(bits: 4_096).generate()
            }
        let certificate = X509_new()
        let address = X509V3_EXT_conf_nid(nil, nil, NID_subject_alt_name, "IP:127.0.0.1")
        let files = [BIO_new_file(certificatePath, "w"), BIO_new_file(keyPath, "w")]
        defer {
            for file in files { BIO_free(file) }
            X509_EXTENSION_free(address)
            X509_free(certificate)
            EVP_PKEY_free(key)
        }
        let failure = LoadFailure(description: "cannot write \(certificatePath)")
        guard key != nil, certificate != nil, address != nil, !files.contains(nil) else {
            throw failure
        }
        let name = X509_get_subject_name(certificate)
        X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC, "calibrate", -1, -1, 0)
        X509_set_issuer_name(certificate, name)
        X509_set_version(certificate, 2)
        ASN1_INTEGER_set(X509_get_serialNumber(certificate), 1)
        X509_gmtime_adj(X509_getm_notBefore(certificate), -60)
        X509_gmtime_adj(X509_getm_notAfter(certificate), 86_400)
        guard X509_set_pubkey(certificate, key) == 1, X509_add_ext(certificate, address, -1) == 1,
            X509_sign(certificate, key, EVP_sha256()) > 0,
            PEM_write_bio_X509(files[0], certificate) == 1,
            PEM_write_bio_PrivateKey(files[1], key, nil, nil, 0, nil, nil) == 1
        else { throw failure }
    }
}
