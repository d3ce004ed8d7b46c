# Chooses and runs the stages of scripts/test, and keeps their results. Sourced after stages.sh.
# shellcheck shell=bash

names=()
declare -A groups=() needs=() titles=() commands=() outcomes=()

# define NAME GROUP NEEDS TITLE COMMAND…: GROUP is `default` or `long`. NEEDS is an earlier stage that builds for this one, or `-`.
define() {
    names+=("$1")
    groups[$1]=$2 needs[$1]=$3 titles[$1]=$4 commands[$1]=$(printf '%q ' "${@:5}")
}

# parts COMMAND…: a stage's command that runs each of these command lines, also after a failure, and fails if any has failed.
parts() {
    local part status failed=''
    for part; do
        say "part: $part"
        # Not as a condition: bash would then go on after a failing command inside a function.
        set +e
        (set -e; eval "$part")
        status=$?
        set -e
        [ "$status" = 0 ] || failed+=$'\n'"  $part"
    done
    [ -z "$failed" ] || fail "these parts failed:$failed"
}

list_stages() {
    local name
    for name in "${names[@]}"; do printf '%-18s %-8s %s\n' "$name" "${groups[$name]}" "${titles[$name]}"; done
}

is_build() { [[ " ${needs[*]} " = *" $1 "* ]]; }

# run_stage NAME: sets its outcome. Only a stage that has passed without skipping anything is recorded.
run_stage() {
    local name=$1 started=$SECONDS status took
    if [ "${needs[$name]}" != - ]; then
        # A build is never taken from the records: its output may be gone.
        [ -n "${outcomes[${needs[$name]}]:-}" ] || run_stage "${needs[$name]}"
        [[ ${outcomes[${needs[$name]}]} = passed* ]] || { outcomes[$name]="not run: ${needs[$name]} failed" && return; }
        started=$SECONDS
    fi
    say "$name: ${titles[$name]}"
    outcomes[$name]=interrupted
    rm -f "$results/$name.passed"
    export NYM_SKIP_LOG=$results/$name.skipped
    : >"$NYM_SKIP_LOG"
    # Not as a condition: bash would then go on after a failing command inside a function.
    set +e
    { (set -e; prepare_stage "$name"; eval "${commands[$name]}"); } > >(tee "$results/$name.log") 2>&1
    status=$?
    set -e
    took=$(printf '%5d s' $((SECONDS - started)))
    if [ "$status" != 0 ]; then
        outcomes[$name]="FAILED  $took  see $results/$name.log"
    elif [ -s "$NYM_SKIP_LOG" ]; then
        outcomes[$name]="skipped $took  $(paste -sd';' "$NYM_SKIP_LOG")"
    else
        outcomes[$name]="passed  $took"
        [ -z "$commit" ] || [ "$(committed)" != "$commit" ] || echo "${outcomes[$name]}" >"$results/$name.passed"
    fi
    say "$name: ${outcomes[$name]}"
}

# The commit, if the files are exactly those of one.
committed() { [ -n "$(git status --porcelain 2>&1)" ] || git rev-parse --short=12 HEAD; }

print_summary() {
    local name
    say "summary${commit:+ for $commit}"
    for name in "${names[@]}"; do
        [ -z "${outcomes[$name]:-}" ] || printf '%-18s %s\n' "$name" "${outcomes[$name]}" >&2
    done
    printf '%d s in all\n' "$SECONDS" >&2
}

# run_stages FOLDER [OPTION | NAME]…: as the head of scripts/test describes. Results are kept below FOLDER.
run_stages() {
    local folder=$1 word name all='' again='' chosen=() commit results
    for word in "${@:2}"; do
        case $word in
            --list) list_stages && return ;;
            --all) all=yes ;;
            --again) again=yes ;;
            *)
                [ -n "${groups[${word:--}]:-}" ] || fail "unknown stage or option '$word': scripts/test --list names the stages"
                chosen+=("$word")
                ;;
        esac
    done
    commit=$(committed)
    results=$folder/${commit:-uncommitted}
    mkdir -p "$results"
    [ -n "$commit" ] || [ -z "$all" ] || say "results are not kept, because the files differ from the commit"
    trap 'print_summary; exit 130' INT TERM
    for name in "${names[@]}"; do
        if [[ " ${chosen[*]} " = *" $name "* ]]; then
            run_stage "$name"
        elif [ -n "$all" ] && [ -z "$again" ] && [ -f "$results/$name.passed" ]; then
            is_build "$name" || outcomes[$name]="$(cat "$results/$name.passed")  in an earlier run"
        elif [ -n "$all" ]; then
            run_stage "$name"
        elif [ ${#chosen[@]} = 0 ] && [ "${groups[$name]}" = default ]; then
            run_stage "$name"
            [[ ${outcomes[$name]} != FAILED* ]] || break
        fi
    done
    print_summary
    for name in "${!outcomes[@]}"; do [[ ${outcomes[$name]} = passed* || ${outcomes[$name]} = skipped* ]] || return 1; done
}
