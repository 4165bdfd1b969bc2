/// A request by the name in its declaration. A command and a viewer's method may have the same name.
public enum DeclaredName: Hashable, Sendable {
    case command(String)
    case method(String)
}
