import Rollout
import Testing

@Suite("A folder's settings")
struct SettingsTests {
    @Test(
        "a value is read as systemd reads it",
        arguments: [
            ["A=plain words  \r", "plain words"], [#"A='it'"'"'s $x'"#, "it's $x"],
            [#"  A = "a\"b\n""#, #"a"b\n"#], ["A='one\nB=two'", "one\nB=two"],
            ["A=one\\\ntwo", "onetwo"], ["A=1\n#A=2\nexport A=3\nA=it's", "it's"], ["A=", ""],
        ])
    func reading(_ row: [String]) {
        let file = EnvironmentFile(row[0] + "\n")
        #expect(file.variables == ["A": row[1]])
        #expect(file.text == row[0] + "\n")
        #expect(EnvironmentFile(EnvironmentFile(file.variables).text)["A"] == row[1])
    }

    @Test("a line that sets nothing is found, and a byte order mark is passed over")
    func strayLines() {
        let good = "\u{FEFF}A='one\ntwo'\r\n \r\n # note\n"
        #expect(EnvironmentFile(good).variables == ["A": "one\ntwo"])
        #expect(EnvironmentFile(good).firstStrayLine == nil)
        #expect(EnvironmentFile(good + "export B=1\n").firstStrayLine == 5)
    }

    @Test("an edit keeps the other lines")
    func editing() {
        var file = EnvironmentFile("# 密钥\nA=1\n\nB=2\nA=3")
        (file["A"], file["B"], file["C"]) = ("a b", nil, "4")
        #expect(file.text == "# 密钥\nA='a b'\n\nC=4\n")
    }

    @Test("a rotation keeps names and roles, and leaves files and rings alone")
    func rotating() {
        var file = EnvironmentFile(
            """
            DOWNPOUR_CLUSTER_KEY='one, two'
            DOWNPOUR_RESP_USERS='app:a:b:app pools=x,ops:c:operator'
            DOWNPOUR_RESP_USER=ops:c
            DOWNPOUR_ADMIN_TOKEN=d
            DOWNPOUR_ADMIN_READ_TOKEN_FILE=/e
            DOWNPOUR_TOKEN_KEY=2030:f
            """)
        let stages = Rotation.secrets.stages(hasNextAuthority: false)
        var (count, rings) = (0, [String?]())
        #expect(file.unrotated(by: stages) == ["DOWNPOUR_ADMIN_READ_TOKEN", "DOWNPOUR_TOKEN_KEY"])
        for stage in stages {
            file.rotate(stage, clusterKey: "new") {
                count += 1
                return "r\(count)"
            }
            rings.append(file["DOWNPOUR_CLUSTER_KEY"])
        }
        #expect(rings.prefix(3) == ["one,two,new", "new,one,two", "new"])
        #expect(
            file.variables == [
                "DOWNPOUR_CLUSTER_KEY": "new", "DOWNPOUR_RESP_USER": "ops:r5",
                "DOWNPOUR_RESP_USERS": "app:r4:app pools=x,ops:r5:operator",
                "DOWNPOUR_ADMIN_TOKEN": "r1", "DOWNPOUR_ADMIN_READ_TOKEN_FILE": "/e",
                "DOWNPOUR_TOKEN_KEY": "2030:f",
            ])
    }

    private func installed(_ shared: String, own: String = "") -> InstalledSettings {
        InstalledSettings(
            shared: EnvironmentFile(shared), own: EnvironmentFile(own),
            secrets: ["DOWNPOUR_STORE_URL", "DOWNPOUR_WEBHOOKS"])
    }

    @Test("a secret becomes a file, unless that would override the node's own value")
    func files() {
        let settings = installed("DOWNPOUR_STORE_URL=a")
        #expect(settings.shared == ["DOWNPOUR_STORE_URL_FILE": "/etc/downpour/secrets/store_url"])
        #expect(settings.secretFiles == ["secrets/store_url": "a\n"])
        let own = installed("DOWNPOUR_STORE_URL=a", own: "DOWNPOUR_STORE_URL=b")
        #expect(own.variables == ["DOWNPOUR_STORE_URL": "b"] && own.secretFiles.isEmpty)
    }

    @Test("only what a reload cannot change needs a restart")
    func restarts() {
        let url = "DOWNPOUR_STORE_URL=mysql://user:old@db/one?ca=/a@b"
        let hook = "DOWNPOUR_WEBHOOKS=erp https://erp/ whsec_old"
        let cases = [
            (url, "user:old", "other:new", false), (url, "/one", "/two", true),
            (url, "a@b", "c@b", true), (hook, "_old", "_new", false),
            (hook, "_old", "_old whsec_new", false), (hook, "//erp", "//crm", true),
            ("DOWNPOUR_DRAIN=1s", "1s", "2s", true), ("DOWNPOUR_DRAIN=1s", "1s", "'1s'\n#", false),
        ]
        for (text, old, new, restarts) in cases {
            let changed = installed(text.replacing(old, with: new))
            #expect((changed.readAtStart != installed(text).readAtStart) == restarts, "\(new)")
        }
    }
}
