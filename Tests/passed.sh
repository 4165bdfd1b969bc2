# shellcheck shell=bash
# Sourced by Tests/run and Tests/simulate: lets a long run go on after a failure or an interruption.
#
# PASSED_MARKS names a folder for one part of the run on one state of the sources. What passes leaves a
# mark there. IntegrationTests/passed_files.py does that for each file of integration tests.

# A digest of the executables that the environment names, and of all sources but those files.
# A file of tests that another file imports counts as a source.
sources_digest() {
    {
        find Package.swift README.md Sources Tests bench simulator topology -type f \
            ! -name 'test_*.py' ! -name '*.pyc' -print0 | LC_ALL=C sort -z | xargs -0 sha256sum
        sed -nE 's#^ *(from|import) (test_\w+).*#Tests/IntegrationTests/\2.py#p' Tests/IntegrationTests/*.py |
            LC_ALL=C sort -u | xargs -r sha256sum
        cat "${DOWNPOUR_BINARY:-/dev/null}" "${DOWNPOUR_PREVIOUS_BINARY:-/dev/null}" | sha256sum
    } | sha256sum | cut -c 1-16
}

# once COMMAND...: leaves the command out if it has passed.
once() {
    local mark
    mark=${PASSED_MARKS:-}/$(sha256sum <<<"$*" | cut -c 1-16)
    if [[ -z ${PASSED_MARKS:-} ]]; then
        "$@"
    elif [[ -e $mark ]]; then
        echo "left out: what has passed on these sources"
    else
        "$@"
        touch "$mark"
    fi
}
