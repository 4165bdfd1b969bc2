package enum Program {
    /// The release, as `--version`, the packages and the nodes report it.
    package static let version = "0.10.0"
}
