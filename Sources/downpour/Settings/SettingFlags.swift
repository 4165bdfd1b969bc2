import ArgumentParser

/// The flags of one section of the settings table.
///
/// ArgumentParser finds options by reflection and fills them by decoding. This type answers both
/// from the table, so that a setting needs no property of its own.
package struct SettingFlags<Section: SettingSection>: ParsableArguments, CustomReflectable {
    /// The flags on the command line, by the setting's name.
    package private(set) var given: [String: String] = [:]

    private struct Name: CodingKey {
        let stringValue: String
        var intValue: Int? { nil }

        init(stringValue: String) { self.stringValue = stringValue }
        init?(intValue: Int) { nil }
    }

    package init() {}

    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: Name.self)
        for setting in Section.settings {
            let key = Name(stringValue: setting.name)
            switch setting.kind {
            case .value:
                let option = try container.decode(Option<String?>.self, forKey: key)
                given[setting.name] = option.wrappedValue
            case .toggle:
                let flag = try container.decode(Flag<Bool>.self, forKey: key)
                if flag.wrappedValue { given[setting.name] = "true" }
            case .secret: continue
            }
        }
    }

    package var customMirror: Mirror {
        var children: [Mirror.Child] = []
        for setting in Section.settings {
            let name = NameSpecification.customLong(setting.name)
            switch setting.kind {
            case .value(let placeholder, _):
                let help = ArgumentHelp(setting.help, valueName: placeholder)
                children.append((setting.name, Option<String?>(name: name, help: help)))
            case .toggle:
                let help = ArgumentHelp(setting.help)
                children.append(
                    (setting.name, Flag<Bool>(wrappedValue: false, name: name, help: help)))
            case .secret: continue
            }
        }
        return Mirror(self, children: children)
    }
}
