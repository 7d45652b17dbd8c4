# This part of serve.bash runs commands. It follows process_linux.go, shell_linux.go and clock.go of package initproc.
#
# A request sets args, variables, dir, keep, limit and quiet, and defines the function input. job is the beginning of
# the names of a command's files, and pid is its process, which leads a session.

# launch starts a command, and a process that waits for its exit code. Its input and output must be ready.
launch() {
	local kind=$1
	"$bin/cat" <"$job.pipe" >>"$job.text" 3>&- 4>&- &
	echo $! >"$job.collector"
	set -m
	(
		set +m
		(become_command "$kind")
		echo $? >"$job.exit"
	) &>/dev/null 3>&- 4>&- &
	set +m
	until recall "$job.pid" || [[ -e $job.exit ]]; do nap; done
	recall "$job.pid" || fail broken "no process can be started"
	pid=$value
	echo "$pid" >>"$state/sessions"
}

become_command() {
	local __job=$job __setsid=$bin/setsid __args=("${args[@]}") __dir=$dir
	exec >"$job.pipe" 2>&1
	[[ ! $quiet ]] || exec 2>/dev/null
	[[ $1 != interactive ]] || exec >"$job.stdout"
	if [[ $1 == shell ]]; then exec <>"$job.in"; else exec <"$job.in"; fi
	echo $BASHPID >"$job.pid"
	# Linux ignores the limit on file locks, and each process inherits it. So it marks those that commands have started.
	ulimit -S -x "$mark" 2>/dev/null
	cd -- "$__dir" 2>/dev/null && export "${variables[@]}" && type -P -- "${__args[0]}" >/dev/null || {
		echo "start ${__args[0]} in $__dir: no such file or directory" >"$__job.refused"
		exit 127
	}
	unset OLDPWD SHLVL
	umask 022
	exec "$__setsid" "${__args[@]}"
}

# census sets members to the processes of the command's session, with their groups, cpu to their CPU time so far,
# and runnable if one runs or waits for a CPU or the disk.
census() {
	local entry
	members=() cpu=0 runnable=
	for entry in /proc/[0-9]*; do
		look "${entry#/proc/}" && [[ ${fields[3]} == "$pid" ]] || continue
		members[${entry#/proc/}]=${fields[2]}
		((cpu += fields[11] + fields[12] + fields[13] + fields[14]))
		[[ ${fields[0]} != [RD] ]] || runnable=1
	done
}

start_clock() {
	clock
	began=$now charged=$now
}

# charge adds the time since the last charge, ten times a second, and fails when the time of the command is over.
# While a process wants a CPU, only CPU time counts. So the load of the provider's machine stops no command sooner.
charge() {
	local wall step
	clock
	wall=$((now - charged))
	((wall >= 10)) || return 0
	census
	step=$((cpu < last_cpu ? 0 : cpu - last_cpu < wall ? cpu - last_cpu : wall))
	# A longer gap means that this process has waited for a CPU, or that the provider has paused the sandbox.
	[[ $runnable || $flowed ]] || ((step = wall < 20 ? wall : step > 20 ? step : 20))
	((used += step, charged = now, last_cpu = cpu))
	flowed=
	((used <= limit && now - began < 30 * limit + 6000))
}

# kill_command kills the command and what it has started. The jobs of a shell's earlier commands live on.
kill_command() {
	local member group look killed
	echo time >"$job.limit"
	if [[ ! -e $job.shell ]]; then
		kill -KILL -- "-$pid" "$pid" 2>/dev/null
		return
	fi
	kill -KILL "$pid" 2>/dev/null
	for ((look = 0; look < 10; look++)); do
		killed=
		census
		for member in "${!members[@]}"; do
			group=${members[member]}
			[[ ! ${earlier[member]} && ($group == "$pid" || " ${earlier[*]} " != *" $group "*) ]] || continue
			kill -KILL "$member" 2>/dev/null && killed=1
		done
		[[ $killed ]] || return 0
	done
}

# await_exit gives the waiting process a moment for the exit code. A command can have killed that process too.
await_exit() {
	local tries
	for ((tries = 0; tries < 500; tries++)); do
		[[ ! -s $job.exit ]] || return 0
		pause 0.01
	done
	echo 137 >"$job.exit"
}

# has_ended reports whether the command has ended. A shell that stays for the next command answers in a file.
has_ended() {
	[[ ! -s $job.exit && ! -s $job.answer ]] || return 0
	! look "$pid" && await_exit
}

# squeeze prints the two ends of a file, and counts the rest as omitted.
squeeze() {
	local size
	[[ -s $1 ]] || return 0
	size=$("$bin/stat" -c %s "$1")
	if ((size <= keep)); then
		"$bin/cat" "$1"
	else
		((omitted += size - keep))
		"$bin/head" -c $((keep / 2)) "$1" && "$bin/tail" -c $((keep - keep / 2)) "$1"
	fi || fail broken
}

# take prints the output so far, and empties its file. The collector is stopped meanwhile, so that no byte is lost.
take() {
	local collector
	recall "$job.collector"
	collector=$value
	if look "$collector"; then kill -STOP "$collector"; else collector=; fi
	while look "$collector" && [[ ${fields[0]} != [Tt] ]]; do pause 0.002; done
	squeeze "$job.text"
	: >"$job.text"
	[[ ! $collector ]] || kill -CONT "$collector"
}

# trim keeps a command such as `yes` from filling the disk.
trim() {
	((charged != trimmed)) && [[ -s $job.text ]] || return 0
	trimmed=$charged
	(($("$bin/stat" -c %s "$job.text") > keep + 8000000)) || return 0
	take >>"$job.kept"
	squeeze "$job.kept" >"$job.less"
	"$bin/mv" -f "$job.less" "$job.kept"
}

# drain waits until the collector has all that the command has written. A process in the background can keep it alive.
drain() {
	local tries calm=0 collector
	recall "$job.collector"
	collector=$value
	for ((tries = 0; tries < 200 && calm < 3; tries++)); do
		look "$collector" || return 0
		if ! read -r -t 0 <>"$job.pipe" && look "$collector" && [[ ${fields[0]} == S ]]; then ((calm += 1)); else calm=0; fi
		pause 0.003
	done
}

# release ends the helpers of a command. Its pipe is still read, because a process in the background must not block.
release() {
	local helper
	if recall "$job.collector" && look "$value"; then
		exec 5<>"$job.pipe" 6<"$job.pipe" 5>&-
		"$bin/cat" <&6 &>/dev/null &
		exec 6<&-
	fi
	for helper in collector input output; do
		recall "$job.$helper" && look "$value" && [[ $line == *"(cat)"* ]] && kill -KILL "$value"
		: >"$job.$helper"
	done
}

# report prints the output of a command that has ended, and a last line with how it has.
report() {
	local code stayed=0
	! recall "$job.refused" || fail refused "$value"
	drain
	[[ ! -s $job.kept ]] || "$bin/cat" "$job.kept"
	take
	recall "$job.exit" || { recall "$job.answer"; stayed=1; }
	code=$value
	: >"$job.kept" >"$job.answer"
	((stayed)) || release
	recall "$job.limit"
	printf '\n%d %d %d %d %d %s' "$code" "$omitted" "$used" "$stayed" "$pid" "$value"
}

make_pipes() { "$bin/mkfifo" "$job.in" "$job.pipe" "$job.stdout" || fail broken; }

# run runs a command to its end. If waiting names a shell that is still alive, that gets the command.
run() {
	local kind=$1 waiting=$2 feeder
	job=$state/$waiting
	if [[ $waiting && ! -e $job.exit ]] && recall "$job.pid" && look "$value"; then
		pid=$value
		census
		last_cpu=$cpu
		for feeder in "${!members[@]}"; do earlier[feeder]=${members[feeder]}; done
		input >"$job.in" &
		feeder=$!
	else
		job=$request
		make_pipes
		[[ $kind != shell ]] || : >"$job.shell"
		input >"$job.in" 2>/dev/null &
		feeder=$!
		launch "$kind"
	fi
	echo "${job##*/}" >"$request.job"
	naps=0
	start_clock
	until has_ended; do
		charge || { kill_command; await_exit; }
		trim
		nap
	done
	[[ ! -s $job.limit ]] || await_exit
	kill -KILL "$feeder" 2>/dev/null
	report
	printf ' %s' "${job##*/}"
}

# abandon reports the command of a request whose worker was killed, as by `kill -9 -1`.
abandon() {
	recall "$state/$1.job" || value=$1
	job=$state/$value
	recall "$job.pid" || fail broken "a process of focus was killed"
	pid=$value
	if [[ ! -s $job.exit && ! -s $job.answer ]]; then
		kill -KILL -- "-$pid" "$pid" 2>/dev/null
		echo 137 >"$job.exit"
	fi
	report
	printf ' %s' "${job##*/}"
}

# begin starts a command to talk to. Two helpers keep its pipes open between the requests.
begin() {
	make_pipes
	exec 3<>"$job.in" 4<>"$job.stdout"
	"$bin/cat" <>"$state/idle" &>/dev/null 4>&- &
	echo $! >"$job.input"
	"$bin/cat" <>"$state/idle" &>/dev/null 3>&- &
	echo $! >"$job.output"
	launch interactive
	exec 3>&- 4>&-
}

# talk writes the input to a command of begin. With read it then waits for output and prints that. With wait it
# closes the input and waits for the end. Between two requests the command waits for focus, so only CPU time counts.
talk() {
	local mode=$1 feeder reads=0 ended=0
	recall "$job.pid"
	pid=$value
	exec 3<>"$job.in" 4>"$job.in" 3>&- 5<>"$job.stdout"
	input >&4 2>/dev/null 5>&- &
	feeder=$!
	exec 4>&-
	[[ $mode != wait ]] || { recall "$job.input" && kill -KILL "$value"; }
	naps=0 flowed=1
	start_clock
	until ((ended)); do
		! has_ended || ended=1
		while [[ $mode == read ]] && ((reads < 64)) && read -r -t 0 <&5; do
			"$bin/dd" bs=65536 count=1 <&5 2>/dev/null || fail broken
			((reads += 1, flowed = 1))
		done
		# Output can be left in the pipe, so the end is reported by the next request.
		((reads < 64)) || ended=0
		if ! look "$feeder" || ((reads == 64)); then
			[[ $mode == write ]] || ((reads > 0)) && break
		fi
		charge || { kill_command; await_exit; }
		trim
		nap
	done
	((reads == 64)) || kill -KILL "$feeder" 2>/dev/null
	! recall "$job.refused" || fail refused "$value"
	census
	((cpu <= last_cpu)) || ((used += cpu - last_cpu, last_cpu = cpu))
	printf '\n%d %d %d' "$ended" "$used" "$last_cpu"
}

# finish reports a command of begin that has ended or was killed.
finish() {
	recall "$job.pid"
	pid=$value
	await_exit
	report
}

# find_own sets own to the processes that commands have started. No other process is ever killed, because an
# environment of the user need not have a process table of its own.
find_own() {
	local entry limits sessions
	own=()
	read -r -d '' sessions 2>/dev/null <"$state/sessions"
	for entry in /proc/[0-9]*; do
		look "${entry#/proc/}" && [[ ${entry#/proc/} != "$1" ]] || continue
		limits=
		read -r -d '' limits 2>/dev/null <"$entry/limits"
		if [[ $limits == *"Max file locks "*" $mark "* ]]; then
			own+=("${entry#/proc/}")
		elif [[ $limits != *"Max file locks "* && $'\n'$sessions$'\n' == *$'\n'${fields[3]}$'\n'* ]]; then
			own+=("${entry#/proc/}") # gVisor shows no limits
		fi
	done
}

# live prints the processes, apart from a shell that waits. It gives those that are about to end a moment.
live() {
	find_own "$1"
	((${#own[@]} == 0)) || { pause 0.04; find_own "$1"; }
	echo "${own[@]}"
}

kill_all() {
	local tries
	for ((tries = 0; tries < 3000; tries++)); do
		find_own
		((${#own[@]})) || return 0
		kill -KILL "${own[@]}" 2>/dev/null
		pause 0.005
	done
	fail refused "a process does not end"
}
