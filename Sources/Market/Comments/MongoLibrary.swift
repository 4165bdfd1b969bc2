import Glibc

/// The functions of libmongoc and libbson that the market uses, loaded when MongoDB is configured.
// SAFETY: the members are immutable pointers to functions, and the library is never unloaded.
struct MongoLibrary: @unchecked Sendable {
    typealias Handle = OpaquePointer
    typealias Text = UnsafePointer<CChar>
    typealias Memory = UnsafeMutableRawPointer

    /// The size and the alignment of `bson_t`.
    static let documentBytes = 128
    /// The size of `bson_error_t`, and the offset of its message.
    static let errorBytes = 512
    static let errorMessageOffset = 8

    let uriNew: @convention(c) (Text, Memory?) -> Handle?
    let uriDatabase: @convention(c) (Handle) -> Text?
    let uriOption: @convention(c) (Handle, Text, Int32) -> Int32
    let uriSetOption: @convention(c) (Handle, Text, Int32) -> Bool
    let uriDestroy: @convention(c) (Handle) -> Void
    let poolNew: @convention(c) (Handle) -> Handle?
    let poolPop: @convention(c) (Handle) -> Handle
    let poolPush: @convention(c) (Handle, Handle) -> Void
    let command: @convention(c) (Handle, Text, Memory, Handle?, Memory, Memory) -> Bool
    let fromJSON: @convention(c) (Text, Int, Memory) -> Memory?
    let toJSON: @convention(c) (Memory, Memory?) -> UnsafeMutablePointer<CChar>?
    let destroy: @convention(c) (Memory) -> Void
    let free: @convention(c) (Memory) -> Void

    /// - Parameter setting: the name of the setting that needs the library, for errors.
    init(setting: String) throws(SettingError) {
        func missing() -> SettingError {
            let reason = dlerror().map { String(cString: $0) } ?? "not found"
            return SettingError(
                setting,
                "needs libmongoc 1.x (\(reason)); install libmongoc-1.0-0 on Debian or Ubuntu, "
                    + "or mongo-c-driver on other systems")
        }
        guard let library = dlopen("libmongoc-1.0.so.0", RTLD_NOW | RTLD_LOCAL) else {
            throw missing()
        }
        func load<Function>(_ name: String) throws(SettingError) -> Function {
            guard let address = dlsym(library, name) else { throw missing() }
            // SAFETY: each caller asks for the C type of the function that it names.
            return unsafeBitCast(address, to: Function.self)
        }
        uriNew = try load("mongoc_uri_new_with_error")
        uriDatabase = try load("mongoc_uri_get_database")
        uriOption = try load("mongoc_uri_get_option_as_int32")
        uriSetOption = try load("mongoc_uri_set_option_as_int32")
        uriDestroy = try load("mongoc_uri_destroy")
        poolNew = try load("mongoc_client_pool_new")
        poolPop = try load("mongoc_client_pool_pop")
        poolPush = try load("mongoc_client_pool_push")
        command = try load("mongoc_client_command_simple")
        fromJSON = try load("bson_new_from_json")
        toJSON = try load("bson_as_relaxed_extended_json")
        destroy = try load("bson_destroy")
        free = try load("bson_free")

        let initialise: @convention(c) () -> Void = try load("mongoc_init")
        let setLogHandler: @convention(c) (Memory?, Memory?) -> Void =
            try load("mongoc_log_set_handler")
        initialise()
        // The library's own log may quote the URL with its password.
        setLogHandler(nil, nil)
    }
}
