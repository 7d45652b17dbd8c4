# Starts and stops servers. Those that still run at the end of a stage are stopped.

# free_port prints a port of 127.0.0.1 that nobody listens on, and that it has not printed before. The port is
# below those that Linux hands out, so the other stage cannot get it while a slow server starts.
free_port() {
	local port
	until port=$((10000 + RANDOM % 10000)) && mkdir "$scratch/port-$port" && ! (: <"/dev/tcp/127.0.0.1/$port"); do :; done 2>/dev/null
	echo $port
}

# start NAME COMMAND... runs a server in a process group of its own. It writes to $work/NAME.log.
start() {
	set -m
	"${@:2}" >"$work/$1.log" 2>&1 </dev/null &
	set +m
	echo $! >"$work/$1.pid"
}

# ready NAME URL [SECONDS] waits until URL answers. It shows the log if the server ends or is late.
ready() {
	local deadline=$((SECONDS + ${3:-60}))
	while [ $SECONDS -lt $deadline ] && kill -0 "$(cat "$work/$1.pid")" 2>/dev/null; do
		curl -sf -m 10 -o /dev/null "$2" && return
		sleep 0.5
	done
	tail -30 "$work/$1.log"
	return 1
}

# stop NAME ends a server and its children, after ten seconds by force.
stop() {
	local pid deadline=$((SECONDS + 10))
	pid=$(cat "$work/$1.pid") && rm "$work/$1.pid" || return
	{
		kill -- "-$pid"
		while kill -0 "$pid" && [ $SECONDS -lt $deadline ]; do sleep 0.1; done
		kill -9 -- "-$pid"
		wait "$pid"
	} 2>/dev/null || true
}

stop_all() {
	local file
	for file in "$work"/*.pid; do
		[ ! -f "$file" ] || stop "$(basename "$file" .pid)"
	done
}
