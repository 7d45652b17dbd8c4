# This file answers the requests of sandbox.go inside a sandbox. It runs in a copy of bash, and takes its programs
# from copies too, so that a command such as `pkill bash` or `rm /usr/bin/cat` does not break it.
#
#   receive ID SCRIPT   stores a script, which is in base64 or is the name of an uploaded file, and goes on with answer
#   answer ID [FILE]    starts a worker for the script, and prints its answer or that there is none yet
#   work ID FILE        runs the script, unless another worker has
#
# Times are in hundredths of a second. The files of a request or a command begin with $state/ and its id.

state=/.focus/state bin=/.focus/bin
LC_ALL=C
umask 000
shopt -s nullglob dotglob

pause() { read -r -t "$1" _ <>"$state/idle"; }

# nap pauses a little longer each time, so that a quick command is answered soon and a slow one costs little.
nap() {
	((naps += 1))
	if ((naps < 10)); then pause 0.003; elif ((naps < 50)); then pause 0.01; else pause 0.05; fi
}

clock() {
	read -r now _ </proc/uptime
	now=$((10#${now/./}))
}

# look sets fields to those of /proc/PID/stat after the name. It fails if the process has ended.
look() {
	line=
	read -r -d '' line 2>/dev/null <"/proc/$1/stat"
	fields=(${line##*) })
	[[ $1 && $line && ${fields[0]} != [ZX] ]]
}

# recall sets value to the first line of a file, or to nothing.
recall() {
	value=
	read -r value 2>/dev/null <"$1"
	[[ $value ]]
}

receive() {
	local file=$2
	if [[ $file != /* ]]; then
		file=$state/$1.$$
		printf %s "$2" | "$bin/base64" -d >"$file" || exit
	fi
	# The model's list of processes stays short.
	exec "$bin/focus" "$0" answer "$1" "$file"
}

answer() {
	local request=$state/$1 began worker=
	# A container that its provider has restarted has lost its processes, so it is not the same sandbox.
	if recall /.focus/born && look 1 && [[ ${fields[19]} != "$value" ]]; then
		echo "the sandbox was restarted"
		exit 1
	fi
	if [[ $2 && ! -e $request.lock ]]; then
		# With & in place of this, the worker and all commands would ignore SIGINT.
		: < <(exec "$bin/setsid" "$bin/focus" "$0" work "$1" "$2" </dev/null &>/dev/null)
		worker=$!
	fi
	clock
	began=$now
	until [[ -s $request.done ]]; do
		if recall "$request.lock" && ! look "$value" && [[ ! -s $request.done ]]; then
			echo "focus-$1 killed"
			return
		fi
		clock
		if ((now - began > 2000)); then
			[[ -s $request.lock ]] && echo "focus-$1 pending" || echo "nothing can be started or written in /.focus"
			return
		fi
		nap
	done
	[[ ! $worker ]] || wait "$worker" 2>/dev/null # process 1 of a container often reaps nothing
	print_answer "$1"
}

print_answer() {
	local file=$state/$1.out size=0
	recall "$state/$1.done"
	[[ $value == ok ]] || file=$state/$1.err
	[[ ! -s $file ]] || size=$("$bin/stat" -c %s "$file")
	echo "focus-$1 $value $size"
	# A longer answer is downloaded, because providers cut the output of an exec.
	((size == 0 || size > 98304)) || "$bin/base64" "$file"
	echo "focus-$1 end"
}

work() {
	request=$state/$1
	set -C
	echo $$ >"$request.lock" || exit
	set +C
	exec >"$request.out" 2>"$request.err" || exit
	script=$2
	source "$script"
	echo ok >"$request.done"
}

# forget empties the script of this request and the answers of earlier ones, which can have the text of tests.
forget() {
	local id
	: 2>/dev/null >"$script"
	for id; do : 2>/dev/null >"$state/$id.out"; done
}

# check_witness runs in the first request. It sees whether a process of the set-up has outlived its exec. Otherwise the
# provider would kill each long command, and that would look like the model's doing.
check_witness() {
	recall "$state/witness" && look "$value" || fail broken "the environment ends the processes of an exec when that returns"
	kill "$value" 2>/dev/null
}

# fail ends a request with a kind of error, and its text.
fail() {
	[[ ! $2 ]] || printf %s "$2" >&2
	echo "$1" >"$request.done"
	exit
}

# must runs a step. The error of one that fails is what it has printed.
must() { "$@" || fail refused; }
