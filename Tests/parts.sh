# shellcheck shell=bash disable=SC2154
# Sourced by Tests/run: runs the parts of a run, each with a log of its own. Tests/summary decides
# what is printed of them.

summary=$root/Tests/summary
logs=$root/.build/test-logs/$(date +%Y%m%d-%H%M%S)-$$
# By name, the process groups of what runs in the background.
declare -A running=()
# The caller sets this after the last part.
is_complete=0
# If the caller sets this, each part keeps its marks in a subfolder: see passed.sh.
passed_folder=

# start_run COMMAND...: that command repeats the run.
start_run() {
    run_command=("$@")
    mkdir -p "$logs"
    find "${logs%/*}" -mindepth 1 -maxdepth 1 -mtime +2 -exec rm -rf {} +
    ln -sfn "${logs##*/}" "${logs%/*}/latest"
    echo "Full logs: ${logs#"$root/"}"
    trap end_run EXIT
    in_background progress show_progress
}

end_run() {
    local status=$? group log
    for group in "${running[@]}"; do kill -- "-$group" 2>/dev/null || true; done
    rm -f "$logs"/*.running
    # After a signal, the status is that of some earlier command.
    if ((status == 0 && !is_complete)); then status=1; fi
    # The next run of these parts is a new one.
    if ((status == 0)) && [[ -n $passed_folder ]]; then
        for log in "$logs"/*.log; do rm -rf "${passed_folder:?}/$(basename "$log" .log)"; done
    fi
    "$summary" totals "$logs" "$status" "$SECONDS"
}

# Once a minute, and after half an hour every five minutes.
show_progress() {
    while sleep $((SECONDS < 1800 ? 60 : 300)) >/dev/null 2>&1 && kill -0 $$ 2>/dev/null; do
        "$summary" progress "$logs" "$SECONDS"
    done
}

# timed NAME COMMAND...: runs one part, and ends the run if it fails. The names of the part's files
# begin with $part_path.
timed() {
    local name=$1 began=$SECONDS status part_path=$logs/${1// /-}
    shift
    : >"$part_path.running"
    # In a subshell on its own: `"$@" || ...` would switch `set -e` off inside the part.
    set +e
    (
        set -e
        if [[ -n $passed_folder ]]; then
            export PASSED_MARKS=$passed_folder/${part_path##*/}
            mkdir -p "$PASSED_MARKS"
        fi
        "$@"
    ) >>"$part_path.log" 2>&1
    status=$?
    set -e
    rm -f "$part_path.running"
    "$summary" part "$part_path" "$name" "$status" $((SECONDS - began)) "${run_command[@]}"
    ((status == 0)) || exit "$status"
}

# in_background NAME COMMAND...: in a process group that can be ended as one.
in_background() {
    set -m
    ("${@:2}") </dev/null &
    running[$1]=$!
    set +m
}

# begin NAME COMMAND...: runs a part in the background.
begin() { in_background "$1" timed "$@"; }

# Waits for what runs in the background under this name, and returns its status.
await() {
    local status=0
    [[ -n ${running[$1]:-} ]] || return 0
    wait "${running[$1]}" || status=$?
    unset "running[$1]"
    return "$status"
}

# recorded swift|pytest PROGRAM...: runs a test program with $test_arguments, within the time limit,
# and records its results for the current part. PROGRAM with a test's name repeats that test.
recorded() {
    local status=0 kind=$1 report option=--junit-xml
    shift
    report=$(mktemp "$part_path.XXXX.xml")
    if [[ $kind == swift ]]; then option=--xunit-output; fi
    # Without --foreground, the tests would leave our process group, and outlive a run that has failed.
    timeout --foreground --kill-after=30 "$limit_seconds" "$@" "${test_arguments[@]}" \
        "$option" "$report" || status=$?
    "$summary" record "$part_path" "$kind" "$report" "$status" "$#" "$@" "${test_arguments[@]}"
    return "$status"
}
