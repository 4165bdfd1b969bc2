import CLIPools
import CLIShared
import CapacitySimulator
import Foundation
import Pages
import ScenarioFiles
import Simulator
import StrictYAML

/// Scenario files and what they name, from disk. Errors are told and end with 65.
package enum CapacityInput {
    package static func root(_ path: String) throws -> StrictValue {
        do {
            return try StrictYAML.read(path: path)
        } catch {
            Console.note("downpour: \(error)")
            throw Exit.badInput
        }
    }

    package static func scenario(_ root: StrictValue, path: String, viewers: Int? = nil) throws -> (
        scenario: CapacityScenario, calibration: Calibration
    ) {
        do {
            let kind = try ScenarioKind.of(root)
            guard kind == .capacity else {
                let advice =
                    kind == .show
                    ? "; play a show with `downpour load`, or name it as a capacity scenario's `show`"
                    : ""
                throw root.error("not a capacity scenario" + advice)
            }
            let file = try CapacityFile.read(root, viewers: viewers) {
                try StrictYAML.text(path: beside(path, $0), isLossy: true)
            } loadPools: {
                try PoolFile.read(beside(path, $0)).map(\.declared)
            }
            return (file.scenario, try calibration(file.calibration, path))
        } catch let error as StrictYAMLError {
            Console.note("downpour: \(error)")
            throw Exit.badInput
        }
    }

    /// - Returns: nil if the scenario is not of kind `room`.
    package static func room(_ root: StrictValue) throws -> RoomCapacityScenario? {
        do {
            return try ScenarioKind.of(root) == .room ? RoomCapacityFile.read(root) : nil
        } catch {
            Console.note("downpour: \(error)")
            throw Exit.badInput
        }
    }

    /// - Returns: nil unless the scenario is a show, or a capacity scenario with one.
    package static func show(_ root: StrictValue, path: String) throws -> ShowScenario? {
        do {
            switch try ScenarioKind.of(root) {
            case .show: return try ShowFile.read(root)
            case .capacity:
                return try CapacityFile.show(root) {
                    try StrictYAML.text(path: beside(path, $0), isLossy: true)
                }
            case .faults, .regression, .room: return nil
            }
        } catch {
            Console.note("downpour: \(error)")
            throw Exit.badInput
        }
    }

    /// The path of the topology file that a scenario names.
    static func topology(_ root: StrictValue, path: String) -> String? {
        (try? root.field("topology")?.text()).map { beside(path, $0) }
    }

    /// - Returns: the built-in calibration if the scenario names none.
    private static func calibration(_ name: String?, _ path: String) throws -> Calibration {
        try name.map { try calibration(at: beside(path, $0)) } ?? builtInCalibration()
    }

    package static func builtInCalibration() throws -> Calibration {
        try JSONDecoder().decode(Calibration.self, from: Data(EmbeddedFile.example("default.json")))
    }

    package static func calibration(at place: String) throws -> Calibration {
        do {
            let data = Data(try StrictYAML.text(path: place).utf8)
            let calibration = try JSONDecoder().decode(Calibration.self, from: data)
            if let problem = calibration.problem {
                Console.note("downpour: \(place): \(problem)")
                throw Exit.badInput
            }
            return calibration
        } catch let error as StrictYAMLError {
            Console.note("downpour: \(error)")
            throw Exit.badInput
        } catch let error as DecodingError {
            Console.note("downpour: \(place): not a calibration: \(error)")
            throw Exit.badInput
        }
    }

    /// A path that a file names, seen from the file.
    private static func beside(_ file: String, _ path: String) -> String {
        guard !path.hasPrefix("/") else { return path }
        return URL(fileURLWithPath: file).deletingLastPathComponent()
            .appendingPathComponent(path).path
    }

    package static func write(_ text: String, to path: String) throws {
        do {
            try Data(text.utf8).write(to: URL(fileURLWithPath: path))
        } catch {
            Console.note("downpour: cannot write \(path): \(error.localizedDescription)")
            throw Exit.failed
        }
    }
}
