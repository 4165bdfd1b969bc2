import EdgeTypes

/// Backups of a virtual disk.
extension VirtualDisk {
    /// A durable copy of all that can be read now, as a snapshot of the volume would be.
    ///
    /// - Parameter number: of the new disk; see `init`.
    public func copy(number: UInt64) -> VirtualDisk {
        let copy = VirtualDisk(number: number, now: now)
        copy.fill(copy.root, from: root)
        return copy
    }

    private func fill(_ folder: VirtualFolder, from source: VirtualFolder) {
        for entry in source.entries {
            switch entry.node {
            case .file(let original):
                let file = VirtualFile(original.image)
                file.links = 1
                usedBytes += file.blockBytes
                folder.link(entry.name, .file(file))
            case .folder(let original):
                let inner = VirtualFolder(parent: folder)
                fill(inner, from: original)
                folder.link(entry.name, .folder(inner))
            }
        }
        folder.sync()
    }
}
