/// The files that macOS, Windows and office programs put beside a user's own.
public enum DesktopFiles {
    /// True for such a file's name, or its path in an archive. All hidden files count.
    public static func includes(_ path: String) -> Bool {
        let parts = path.lowercased().split(separator: "/")
        guard let name = parts.last else { return false }
        return name.hasPrefix(".") || name.hasPrefix("~$") || name == "thumbs.db"
            || name == "desktop.ini" || parts.contains("__macosx")
    }
}
