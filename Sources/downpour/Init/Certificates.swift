import ArgumentParser
import Pages

/// A folder's authority, and the certificates of its hosts.
package enum Certificates {
    /// Issues those that are missing or end within a year, and makes the authority if there is none.
    ///
    /// - Parameter addsAuthority: also makes the next authority, and has it trusted.
    /// - Throws: an exit code, after the script has said why.
    package static func issue(in folder: String, hosts: [String], addsAuthority: Bool = false)
        throws
    {
        let script = String(decoding: EmbeddedFile.example("certificates.sh"), as: UTF8.self)
        let status = try Script(
            ["-c", script, "certificates.sh", folder] + hosts,
            variables: ["ADDS_AUTHORITY": addsAuthority ? "1" : ""]
        ).wait()
        guard status == 0 else { throw ExitCode(status) }
    }
}
