import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// The units of one product that one user holds. Unlike a `GroupUse`, it outlasts the group's periods,
/// as a SKU's own count does.
struct ProductUse: NamedRow {
    let name: Int64
    var units: Int64 = 0

    /// Snapshots have these names, so the hash must never change.
    static func name(of user: UserID, product: UInt64) -> Int64 {
        Int64(bitPattern: Hash64.keyed(user, salt: product))
    }

    var encodedBytes: Int { 16 }

    func write(to writer: inout FieldWriter) {
        writer.put(name)
        writer.put(units)
    }
}

extension PoolDefinition {
    /// Stands for the pool's group; 0 if it has none. It is as secret as the group's key for users.
    var groupID: UInt64 {
        guard let group else { return 0 }
        let salt = UInt64(bitPattern: group.generation) ^ (userSecret?.words.0 ?? 0)
        return Hash64.keyed(group.key.rawValue, salt: salt) | 1
    }

    /// Stands for the SKU's product in its group; 0 if it has none.
    var productID: UInt64 {
        group == nil || product.isEmpty ? 0 : Hash64.text(Text64(product), salt: groupID)
    }
}

extension StockBook {
    /// Why a new SKU cannot join its product; nil if it can. The group's home has a slice of each of
    /// the product's SKUs.
    func problem(joining new: PoolDefinition) -> String? {
        for slot in siblings[new.productID] ?? []
        where !slices[slot].isClosing && slices[slot].limit != new.initial.limit {
            let other = definition(slot: slot).name
            guard other != new.name else { continue }
            return "SKU '\(other)' of product '\(new.product)' has LIMIT \(slices[slot].limit), "
                + "which its SKUs share; give that LIMIT, or another PRODUCT"
        }
        return nil
    }
}
