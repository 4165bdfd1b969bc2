import EdgeAdmin
import EdgeMachine
import Foundation
import Pools
import Quantities
import StrictYAML

/// The file of `pool apply`: lists of rains and SKUs.
package enum PoolFile {
    package struct Pool {
        /// `rains` or `stock`.
        package let family: String
        let line: Int
        package let name: String
        package let values: PoolValues

        var creation: CommandEndpoint { CommandEndpoint(PoolFile.creation(of: family).spec.route) }
    }

    /// A pool's title, and the room that announces it.
    private static let displayKeys = ["title", "attach"]

    /// A pool's other keys are the arguments of the command that creates it.
    private static func creation(of family: String) -> PoolDeclaration {
        (family == "rains" ? PoolCommand.rainCreate : .stockCreate).declaration
    }

    /// The pools in the file's order. A pool may be there twice if its values are the same.
    package static func read(_ path: String) throws(StrictYAMLError) -> [Pool] {
        let pools = try StrictYAML.read(path: path).map { map throws(StrictYAMLError) -> [Pool] in
            let lists = ["rains", "stock"].compactMap { family in
                map.optional(family).map { (family: family, value: $0) }
            }
            var pools: [Pool] = []
            for (family, list) in lists.sorted(by: { $0.value.line < $1.value.line })
            where !list.isNull {
                pools += try list.list { item throws(StrictYAMLError) in try pool(item, family) }
            }
            return pools
        }
        let encoder = JSONEncoder()
        encoder.outputFormatting = .sortedKeys
        var seen: [String: Data] = [:]
        for pool in pools {
            let body = (try? encoder.encode(pool.values.body)) ?? Data()
            let former = seen.updateValue(body, forKey: "\(pool.family) \(pool.name)")
            guard former == nil || former == body else {
                throw StrictYAMLError(
                    file: path, line: pool.line,
                    reason: "\(pool.family) \(pool.name) is given twice, with different values; "
                        + "rename or remove one")
            }
        }
        return pools
    }

    private static func pool(_ item: StrictValue, _ family: String) throws(StrictYAMLError) -> Pool
    {
        let arguments = creation(of: family).arguments.filter { $0.spec.kind != .request }
        return try item.map { map throws(StrictYAMLError) -> Pool in
            var values = PoolValues()
            for argument in arguments {
                let key = argument.key
                guard
                    let given = try argument.spec.isRequired ? map.required(key) : map.optional(key)
                else { continue }
                if argument.type != .regions || !(given.isMap || given.isList || given.isNull) {
                    try given.quantity { text throws(QuantityError) in
                        try values.set(argument, text)
                    }
                } else if !given.isNull {
                    values.setRegions(key, try weights(given))
                }
            }
            for key in displayKeys {
                guard let given = map.optional(key), !given.isNull else { continue }
                values.setText(key, try given.text())
            }
            return Pool(
                family: family, line: item.line, name: try map.required(arguments[0].key).text(),
                values: values)
        }
    }

    /// Reads `{a: 60, b: 40}`.
    private static func weights(
        _ regions: StrictValue
    ) throws(StrictYAMLError) -> [(name: String, weight: Int64)] {
        guard !regions.isList else {
            throw regions.error("must be a map such as {east: 60, west: 40}, not a list")
        }
        var weights: [(name: String, weight: Int64)] = []
        try regions.map { map throws(StrictYAMLError) in
            for name in map.keys() {
                let weight = try map.required(name).quantity { text throws(QuantityError) in
                    try Counts.weight(text)
                }
                weights.append((name, weight))
            }
        }
        return weights
    }
}
