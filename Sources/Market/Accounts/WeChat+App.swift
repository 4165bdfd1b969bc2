/// Keeps a shop with the AppID that its users' openids belong to.
extension WeChat {
    /// Records the AppID. It can change only while no account is linked to WeChat.
    ///
    /// - Throws: `SettingError` if the accounts' openids belong to another one.
    func checkIsSameApp(_ db: any Connection) throws {
        try Migration.settings.lockTables(in: db)
        let known = try db.row("SELECT app FROM market_wechat_app \(db.forUpdate)")?.text("app")
        guard known != page.appId else { return }
        if let known {
            let linked = try db.row(
                "SELECT id FROM market_accounts WHERE wechat_openid IS NOT NULL LIMIT 1")
            guard linked == nil else {
                throw SettingError(
                    "WECHAT_APP_ID",
                    "must stay \(known), or its users would lose their accounts. If you have "
                        + "converted market_accounts.wechat_openid, empty market_wechat_app")
            }
        }
        try db.execute("DELETE FROM market_wechat_app")
        try db.execute("INSERT INTO market_wechat_app VALUES (\(page.appId))")
    }
}
