import EdgeReconciler
import EdgeStores
import Testing

@Suite("MySQL addresses")
struct MySQLAddressTests {
    @Test("All parts of a URL are read")
    func whole() throws {
        let address = try MySQLAddress(
            "mysql://up%40:p%3A%2f%25@db-1:3307,[::1],db-2/live?tls=verify&ca=/a%20b.pem&timeout=7")
        #expect(address.user == "up@")
        #expect(address.password == MySQLPassword("p:/%"))
        #expect(
            address.endpoints == [
                .init(host: "db-1", port: 3307), .init(host: "::1", port: 3306),
                .init(host: "db-2", port: 3306),
            ])
        #expect(address.database == "live")
        #expect(address.security == .verify)
        #expect(address.authorityFile == "/a b.pem")
        #expect(address.timeoutSeconds == 7)
    }

    @Test(
        "What crosses a network is encrypted and verified unless the URL says otherwise",
        arguments: [
            ("mysql://u@localhost/d", MySQLAddress.Security.off), ("mariadb://u@[::1]/d", .off),
            ("mysql://u@/d?socket=/s", .off), ("mysql://u@db/d", .verify),
            ("mysql://u@127.0.0.1,db/d", .verify), ("mysql://u@db/d?tls=off", .off),
            ("mysql://u@db/d?tls=required", .required), ("mysql://u@db/d?cert=/c", .verify),
            ("mysql://u@db/d?ca=/x", .verify), ("mysql://u@localhost/d?cert=/c", .required),
            ("jdbc:mysql://u@db/d?useSSL=false", .off), ("jdbc:mysql://u@db/d", .verify),
            ("jdbc:mysql://u@db/d?useSSL=true", .verify),
            ("jdbc:mysql://u@db/d?sslMode=REQUIRED", .verify),
            ("jdbc:mysql://u@db/d?sslMode=REQUIRED&tls=required", .required),
            ("jdbc:mysql://u@localhost/d?useSSL=true", .required),
            ("jdbc:mysql://u@db/d?sslMode=VERIFY_IDENTITY", .verify),
            ("jdbc:mariadb://u@db/d?useSSL=true", .verify),
            ("mysql://u@db/d?tls=verify-ca&ca=/x", .verifyAuthority),
            ("jdbc:mysql://u@db/d?sslMode=VERIFY_CA&ca=/x", .verifyAuthority),
            ("jdbc:mysql://u@db/d?sslMode=VERIFY_CA&ca=/x&tls=verify", .verify),
            ("jdbc:mysql://u@db/d?sslMode=VERIFY_CA", .verify),
        ])
    func defaults(_ text: String, _ security: MySQLAddress.Security) throws {
        #expect(try MySQLAddress(text).security == security)
    }

    @Test(
        "A bad URL is refused, and the password is in no message",
        arguments: [
            "mysql:u@h/d", "mysql://h/d", "mysql://u:sEcret@h", "mysql://u:sEcret@h/",
            "mysql://u:sEcret@h:0/d", "mysql://u:sEcret@h:x/d", "mysql://u:sEcret@,h/d",
            "mysql://u:sEcret@::1/d", "mysql://u:sEcret%@h/d", "mysql://u:sEcret%zz@h/d",
            "mysql://u:sEcret%ff@h/d", "mysql://u:sEcret%00@h/d", "mysql://u:sEcret@h/d?tls=on",
            "mysql://u:sEcret@h/d?tls=off&tls=off", "mysql://u:sEcret@h/d?timeout=0",
            "mysql://u:sEcret@h/d?x=1", "mysql://u:sEcret@h/d?tls", "mysql://u:sEcret@h/d?ca=",
            "mysql://u:sEcret@h/d?tls=off&ca=/x", "mysql://u:sEcret@/d", "mysql://u:sEcret@h/a/b",
            "mysql://u:x?sEcret=1@h", "mysql://u:a@b/c?sEcret=1@h/d", "sqlite:x",
            "jdbc:mysql://h/d?user=u&password=x&sEcret", "jdbc:mysql://h/d?serverTimezone=UTC",
            "mysql://u:sEcret@h/d?tsl=verify", "mysql://u:sEcret@h/d?tls=verify&useSSL=false",
            "mysql://u:sEcret@h/d?key=/k", "mysql://u:sEcret@h/d?tls=off&cert=/c",
            "mysql://u:sEcret@h/d?user=v", "mysql://u:sEcret@h/d?ca=/x@y/z&tls=bad",
            "mysql://u:sEcret@h/d?tls=verify-ca",
        ])
    func refused(_ text: String) {
        do {
            _ = try MySQLAddress(text)
            Issue.record("taken")
        } catch {
            guard case .badURL(let message) = error else {
                Issue.record("\(error)")
                return
            }
            #expect(!message.contains("sEcret") && !message.isEmpty)
        }
    }

    @Test(
        "A password needs no escapes but for %",
        arguments: [
            "a/b", "a?b", "a#b", "a@b", "a:b", "a b", "12/x?y", "p@s/w?r#d", "?", "a?b=c&d",
        ])
    func passwords(_ password: String) throws {
        let mysql = try MySQLAddress("mysql://u:\(password)@h:1/d?ca=/x@y/z")
        #expect(mysql.password == MySQLPassword(password))
        #expect("\(mysql)" == "mysql://h:1/d" && mysql.authorityFile == "/x@y/z")
        let redis = try RedisAddress("rediss://u:\(password)@h:1/2?cert=/x@y")
        #expect(redis.password == password)
        #expect("\(redis)" == "rediss://u@h:1/2" && redis.certificateFile == "/x@y")
    }

    @Test("A JDBC URL means the same as the plain one")
    func jdbc() throws {
        let plain = try StoreURL("mysql://u:p%40s%2F@a,b:2/d")
        let options = "useUnicode=true&characterEncoding=UTF-8&serverTimezone=GMT%2B8"
        #expect(try StoreURL("jdbc:mysql://a,b:2/d?\(options)&user=u&password=p@s/") == plain)
        #expect(try StoreURL("jdbc:mariadb:sequential://u:p@s/@a,b:2/d?\(options)") == plain)
        #expect(try StoreURL("jdbc:sqlite:/x.db") == .sqlite(path: "/x.db"))
    }

    @Test("No description shows the password")
    func secrecy() throws {
        let address = try MySQLAddress("mysql://u:sEcret@h/d")
        var dumped = ""
        dump(address, to: &dumped)
        for text in ["\(address)", String(reflecting: address), dumped] {
            #expect(!text.contains("sEcret"))
        }
    }
}
