# What a stage can use. A stage is bash that runs from the top of the checkout, in a shell of its
# own with `set -e`: a command that fails outside of `check` and `need` ends the stage and fails it.
#
#   $cache   installed tools, kept between runs
#   $work    an empty folder for this stage
#   $focus   the program, after `build`
#   $e2e     the folder of the test suites

cache=${FOCUS_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/focus}
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
focus=$scratch/focus
ci=$PWD/.ci
e2e=$PWD/cmd/internal/e2e
breadth=default # `.ci/run all` changes it
export FOCUS_CACHE=$cache FOCUS_CI_LOGS=$scratch/logs FOCUS_TEST_BYTECODE=$scratch/bytecode
mkdir -p "$cache" "$FOCUS_CI_LOGS" "$FOCUS_TEST_BYTECODE"
results=$FOCUS_CI_LOGS/results
: >"$results"

source "$ci/goflags.sh"
export RAPID_SEED=${RAPID_SEED:-1} # a failure of a property test can be repeated
export HF_HUB_DISABLE_TELEMETRY=1 DO_NOT_TRACK=1
unset PYTHONDONTWRITEBYTECODE # or each start of Python compiles torch again
[ ! -d ../shared/goldens ] || export FOCUS_GOLDENS=${FOCUS_GOLDENS:-$PWD/../shared/goldens}

source "$ci/install.sh"
source "$ci/serve.sh"

# check NAME COMMAND... counts as passed or failed, and the stage goes on. It prints the times of a slow check.
# Bash ignores `set -e` within COMMAND, so join the steps of a function with &&.
check() {
	local check_began=$SECONDS check_cpu
	cpu_seconds check_cpu
	if "${@:2}"; then
		record ok "$1"
	else
		record_last_output "$1"
		record FAIL "$1"
	fi
	[ $((SECONDS - check_began)) -lt 5 ] || { printf '     took ' && times_since "$check_began" "$check_cpu"; }
}

# record_last_output NAME keeps what a failed check printed last. The closing lines repeat it,
# because a service that runs CI may show only the end of the log.
record_last_output() {
	local output=$scratch/begun-$stage/output
	[ -f "$output" ] || return 0
	printf 'why\t%s: %s\n' "$1" "$(tail -c 600 "$output" | tr -c '[:print:]' ' ')" >>"$results"
}

# cannot REASON reports what this machine cannot check. With CI=true that is a failure.
cannot() {
	if [ "${CI:-}" = true ]; then record FAIL "$1"; else record SKIP "$1"; fi
}

# need COMMAND... ends the stage with `cannot` if COMMAND, usually an install, fails.
need() {
	"$@" && return
	if [ "$*" = goldens ]; then without_goldens "the rest of the stage"; else cannot "the rest of the stage needs: $*"; fi
	exit 0
}

# only_in_all WHAT succeeds in `.ci/run all`. The default run names WHAT as left out, which is no failure.
# It is for expensive checks: further cases, outside programs, examples and packaging. No Go test may run only there.
only_in_all() {
	[ "$breadth" != all ] || return 0
	record left "$1"
	return 1
}

# goldens succeeds if the outside test data is at $FOCUS_GOLDENS.
goldens() { [ -d "${FOCUS_GOLDENS:-}" ]; }

# without_goldens WHAT names what is left out. A clone has no outside data, so that fails only if it was asked for.
without_goldens() {
	if [ -n "${FOCUS_GOLDENS:-}" ]; then record FAIL "there is no folder $FOCUS_GOLDENS"; else record SKIP "$1: it needs the outside data in FOCUS_GOLDENS"; fi
}

# build makes $focus, once for all stages.
build() { locked "$scratch/build" build_once; }
build_once() { [ -x "$focus" ] || go build -o "$focus" ./cmd/focus; }

# locked NAME COMMAND... runs COMMAND while no other stage runs one under this name, which is a path.
locked() { { flock 9 && "${@:2}"; } 9>"$1.lock"; }

# go_tests PACKAGE 'A|B' [FLAG...] runs the tests that match, slow ones too.
# It fails if A or B matches no test, or if a test is skipped.
go_tests() {
	local program # Go does not link again if the program that -o names is up to date
	program=$scratch/$(sha256sum <<<"$PWD $1 ${*:3}" | cut -c-16).test
	FOCUS_SLOW_TESTS=1 go test -json -vet=off -count=1 -timeout 40m -o "$program" -run "$2" "${@:3}" "$1" 2>&1 | python3 "$ci/count.py" tests "$2"
}

# go_suite [FLAG...] PACKAGE... runs whole packages. A test may be skipped if another stage runs it.
go_suite() { go test -json -vet=off -count=1 -timeout 60m "$@" 2>&1 | python3 "$ci/count.py" tests; }

# go_slow_tests LOG [FLAG...] runs the tests that have left something out in LOG, the output of a plain `go test -json`.
go_slow_tests() {
	local arguments
	python3 "$ci/count.py" slow <"$1" >"$work/slow" && readarray -t arguments <"$work/slow" || return
	[ ${#arguments[@]} = 0 ] || FOCUS_SLOW_TESTS=1 go_suite "${@:2}" "${arguments[@]}"
}

# python_tests PYTHON ARG... runs unittest, which names its slowest tests. It fails if there is no test, or if one is skipped.
python_tests() {
	"$1" -m unittest "${@:2}" --durations 10 2>&1 | tee "$work/unittest.log" && ! grep -qE '^Ran 0 tests|^OK .*skipped=' "$work/unittest.log"
}

# play JOB RUN [FLAG...] runs a job into the folder RUN and verifies it.
play() { "$focus" run "$1" --out "$2" --quiet "${@:3}" >/dev/null && "$focus" verify "$2" >/dev/null; }

# readme 'COMMAND' [FLAG...] runs a command of the README. It fails if the README does not show it.
readme() { sed 's/ *#.*//' "$ci/../README.md" | grep -xF "$1" && $1 "${@:2}"; }

# same_digest RUN RUN succeeds if both runs verify and hold the same samples.
same_digest() {
	local a b
	a=$("$focus" verify "$1" | grep '^digest') && b=$("$focus" verify "$2" | grep '^digest') && diff <(echo "$a") <(echo "$b")
}

# read_back RUN... reads runs with pyarrow, datasets and polars. It needs the venv `readers`.
read_back() { "$cache/readers/bin/python" "$e2e/readers/read.py" "$focus" "$@"; }

# within FOLDER COMMAND... runs COMMAND in another working directory.
within() { (cd "$1" && "${@:2}"); }

record() {
	printf '%-4s %s\n' "$1" "$2"
	printf '%s\t%s: %s\n' "$1" "$stage" "${2//$'\n'/ }" >>"$results"
}

# cpu_seconds VARIABLE gets the CPU time of this shell, and of the processes that it has waited for.
cpu_seconds() {
	local clock=$scratch/times-$BASHPID
	times >"$clock" # two lines such as `0m1.250s 0m0.031s`
	printf -v "$1" %s "$(tr ',ms' '.  ' <"$clock" | LC_ALL=C awk '{sum += 60 * ($1 + $3) + $2 + $4} END {print int(sum + 0.5)}')"
}

# times_since SECONDS CPU prints the wall time and the CPU time since these readings. A subshell has a clock of its own.
times_since() {
	local now
	cpu_seconds now
	echo "$((SECONDS - $1)) s (CPU $((now - $2)) s)"
}

# timed COMMAND... records the times of COMMAND.
timed() {
	local began=$SECONDS cpu
	cpu_seconds cpu
	"$@"
	times_since "$began" "$cpu" >"$scratch/took-$stage"
	record time "$(<"$scratch/took-$stage")"
}

run_stage() {
	local stage=$1 work=$scratch/stages/$1
	timed source_stage "${@:2}"
}

source_stage() {
	local status
	printf '\n== %s\n' "$stage"
	mkdir -p "$work"
	(
		trap "work=${work@Q} stop_all" EXIT # after a failure, bash drops local variables before it runs the trap
		set -e
		source "$ci/stages/$stage"
	)
	status=$?
	[ $status = 0 ] || record FAIL "the stage ended early with status $status"
	grep -qE "^(ok|FAIL|SKIP|left)	$stage: " "$results" || record FAIL "the stage checked nothing"
}
