/// A row whose key is the `EntryID` of what made it.
package protocol EntryRow {
    var id: Int64 { get }
}
