# shellcheck shell=bash
# Sourced by the scripts that build: puts a Swift that is new enough on the PATH, or says what to
# do and exits 69. Reads nothing but PATH and HOME.

package_root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)

# All builds leave out debug information, which is more than half of the executable. A backtrace
# still names the functions.
# With modules, the C++ compiler reads BoringSSL's headers once, and not for each of its files.
common_flags=(-debug-info-format none
    -Xcxx -fmodules -Xcxx -fcxx-modules -Xcxx "-fmodules-cache-path=$package_root/.build/cxx-modules")
# The run-time checks of exclusive access to properties of classes are 8 % of the CPU of an HTTP grab,
# most of it within SwiftNIO. The development build keeps them in our modules.
optimised_flags=(-c release -Xswiftc -enforce-exclusivity=unchecked "${common_flags[@]}")

# development_build demo|tests OPTION...: the build of the quickstart and the tests, in .build.
# Package.swift says which of our modules it optimises. It optimises no dependency, so the tests reuse
# those of the quickstart. Swift's runtime is linked dynamically, since Testing has no static library.
# The file $last_purpose says which of the two was built last.
last_purpose=$package_root/.build/last-purpose
development_build() (
    local toolchain
    mkdir -p "$package_root/.build"
    toolchain=$(swiftc -print-target-info | sed -n 's|.*"runtimeResourcePath": "\(.*\)/lib/swift".*|\1|p')
    # With a toolchain that is laid out differently, all dependencies are optimised.
    if [[ -x $toolchain/bin/swift-frontend ]]; then
        ln -sf "$toolchain/bin/swift-frontend" "$package_root/.build/swift-frontend"
        export SWIFT_DRIVER_SWIFT_FRONTEND_EXEC=$package_root/topology/development-frontend
        # Otherwise the driver looks for the toolchain's libraries beside that script.
        export ADDITIONAL_SWIFT_DRIVER_FLAGS=-nonlib-dependency-scanner
    fi
    DOWNPOUR_BUILD=$1 swift_build --package-path "$package_root" "${optimised_flags[@]}" \
        -Xcxx -O0 -Xswiftc -use-ld=lld "${@:2}" || exit
    echo "$1" >"$last_purpose"
)

# quickest_build OPTION...: the development build, unoptimised unless that would undo an optimised one.
quickest_build() {
    if grep -sqx tests "$last_purpose"; then development_build tests "$@"; else development_build demo "$@"; fi
}

# debug_build OPTION...: nothing is optimised, and an edit compiles only the files that it affects.
# Its programs are in $debug_folder. Large batches save parsing each module's files many times.
# The index stays on, because SwiftPM cannot link tests without it.
debug_folder=$package_root/.build/debug
debug_build() (
    unset DOWNPOUR_BUILD
    swift_build --package-path "$package_root" --scratch-path "${debug_folder%/*}" "${common_flags[@]}" \
        -Xswiftc -index-ignore-system-modules -Xswiftc -driver-batch-size-limit -Xswiftc 100 \
        -Xswiftc -Xfrontend -Xswiftc -disable-llvm-verify -Xswiftc -Xfrontend -Xswiftc -sil-verify-none \
        -Xswiftc -use-ld=lld "$@"
)

# production_build OPTION...: the fully optimised build of packages and published figures, with Swift's
# runtime linked in. Its programs are in $production_folder.
production_folder=$package_root/.build-production/release
production_build() (
    unset DOWNPOUR_BUILD
    static_build "$@"
)

# benchmark_build: makes $benchmark_binary, in which only the node is optimised. It shares the node and
# the dependencies with the production build, so either build compiles only the rest after the other.
benchmark_binary=$package_root/.build-production/benchmark/downpour
benchmark_build() {
    DOWNPOUR_BUILD=benchmark static_build --product downpour || return
    mkdir -p "${benchmark_binary%/*}"
    # Otherwise it would pass for the production build.
    mv "$production_folder/downpour" "$benchmark_binary"
}

static_build() {
    swift_build --package-path "$package_root" --scratch-path "${production_folder%/*}" \
        "${optimised_flags[@]}" --static-swift-stdlib --disable-index-store "$@"
}

# `swift build`, with huge pages and larger caches for malloc, in which the compiler spends a tenth
# of its time. The settings reach no program that runs afterwards.
swift_build() {
    GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.tcache_count=1000:glibc.malloc.top_pad=67108864 \
        swift build "$@"
}

need_swift() {
    local place version
    if ! command -v swift >/dev/null; then
        # Swift installed for one user only is often not on the PATH of a script.
        for place in /opt/swift/usr/bin /usr/libexec/swift/bin \
            "${HOME:-/root}/.local/share/swiftly/bin" "${HOME:-/root}/.swiftly/bin"; do
            if [[ -x $place/swift ]]; then
                export PATH=$place:$PATH
                break
            fi
        done
    fi
    if ! command -v swift >/dev/null; then
        echo "Swift 6.3 is needed and not here: https://www.swift.org/install/linux/" >&2
        exit 69
    fi
    # 6.3 and later only: that is what the code is built and tested with.
    version=$(swift --version 2>/dev/null | sed -n 's/.*Swift version \([0-9]*\.[0-9]*\).*/\1/p')
    if [[ -z $version || $(printf '%s\n6.3\n' "$version" | sort -V | head -n 1) != 6.3 ]]; then
        echo "Swift 6.3 or later is needed; $(command -v swift) is ${version:-unknown}." >&2
        exit 69
    fi
}
