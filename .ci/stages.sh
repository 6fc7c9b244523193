# shellcheck shell=bash
# Runs the stages of .ci/run, and says at the end why any have failed.  The caller sets `logs` to an
# empty folder.

# stage NAME COMMAND...
# A failed stage does not stop the later ones, so that one run shows all failures.
stage() {
    local began=$SECONDS log=$logs/$1
    echo "== minute $((SECONDS / 60)): $1"
    "${@:2}" 2>&1 | tee "$log.log"
    [ "${PIPESTATUS[0]}" = 0 ] || mv "$log.log" "$log.failed"
    printf '%s %d s\n' "$1" $((SECONDS - began)) >>"$logs/times"
}

# explain LOG LINES
# Prints the findings of pytest, mypy, ruff, tsc, Biome and Cargo in LOG, or else its last lines.
explain() {
    local findings='^(FAILED|ERROR) tests|: error|^error|^ *--> | lint/|panicked|^✖|^Run: '
    if grep -aqE "$findings" "$1"; then
        grep -aE "$findings" "$1" | sed -n "1,$2p"
    else
        tail -n "$2" "$1"
    fi | cut -c 1-400
}

# Prints at most 30 lines, and fails if a stage has failed.
summarize() {
    local failed log
    echo "== minute $((SECONDS / 60)): done; $(paste -sd , "$logs/times" | sed 's/,/, /g')"
    mapfile -t failed < <(find "$logs" -name '*.failed' | sort)
    for log in "${failed[@]}"; do
        echo "Failed: $(basename "$log" .failed). $(grep -aE '^[0-9]+ (failed|passed)' "$log" | tail -n 1)"
        explain "$log" $((29 / ${#failed[@]} - 1))
    done
    [ ${#failed[@]} = 0 ]
}
