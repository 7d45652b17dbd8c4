#!/bin/bash
# supervise.sh PORT COMMAND... does for a job of Slurm what Kubernetes does for a container.
# It starts a command again if it fails, and requeues the job if /healthz at the port stops answering.
port=$1
shift
tries=${SUPERVISE_TRIES:-20}
pause=${SUPERVISE_PAUSE:-10}
steady=${SUPERVISE_STEADY:-600} # after a life of so many seconds, the tries count anew

healthy() { curl --silent --fail --noproxy '*' --max-time 10 --output /dev/null "http://127.0.0.1:$port/healthz"; }

probe() {
	until healthy; do sleep "$pause"; done # a trainer may load its model for long
	for ((misses = 0; misses < 12; misses++)); do
		sleep "$pause"
		if healthy; then misses=-1; fi
	done
	# Only Slurm can find all processes of a job that hangs.
	echo "supervise.sh: /healthz does not answer, so the job is requeued" >&2
	scontrol requeue "$SLURM_JOB_ID"
}

# Slurm signals the command too. The shell runs this when the command has ended.
trap 'exit 143' TERM
trap 'kill -KILL $! 2>/dev/null' EXIT # or the probe would outlive a cancelled job

for ((try = 1; ; try++)); do
	began=$SECONDS
	probe &
	"$@"
	code=$?
	{ kill -KILL $! && wait $!; } 2>/dev/null # a shell that has just begun can miss SIGTERM
	if ((SECONDS - began >= steady)); then try=1; fi
	# With 5, a reward or an environment has given no score. Each restart would stop at the same reply.
	if ((code == 0 || code == 5 || try == tries)); then exit $code; fi
	echo "supervise.sh: try $try of $tries has ended with code $code" >&2
	# The pauses grow, so that the tries outlast servers that load their model for long.
	for ((i = 0; i < try; i++)); do sleep "$pause"; done
done
