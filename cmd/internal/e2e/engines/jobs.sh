# Jobs against real servers. Each notes its run in $work/runs, for rescore.py.

job=examples/quickstart.yaml
small=(--set tasks.count=2 --set search.size=3 --set agent.max_steps=4)

note() { (IFS=$'\t' && echo "$*" >>"$work/runs"); }

# groups NAME KEYS [CHECKPOINT] plays groups with `kind: server` and these keys.
groups() { play $job "$work/$1" "${small[@]}" --set "policy={kind: server, $2}" && note "$work/$1" "${3:-$model}"; }

tree() {
	play $job "$work/$1-tree" --set tasks.count=1 --set agent.max_steps=4 --set "search={kind: spo-tree, widths: [2, 2]}" \
		--set "policy={kind: server, $2}" && note "$work/$1-tree" "$model"
}

segments() {
	play examples/countdown.yaml "$work/$1-segments" --set tasks.count=2 \
		--set "search={kind: spo-tree, widths: [2, 2]}" --set "policy={kind: server, $2}" && note "$work/$1-segments" "${3:-$model}"
}

# managers NAME KEYS plays a tree with a list of context managers.
managers() {
	play cmd/internal/e2e/engines/managers.yaml "$work/$1" --set "policy={kind: server, $2}" &&
		"$python" cmd/internal/e2e/engines/managers.py "$model" "$work/$1" && note "$work/$1" "$model"
}

# background NAME KEYS plays a tree with summaries in the background.
background() {
	play cmd/internal/e2e/engines/background.yaml "$work/$1" --set "policy={kind: server, $2}" &&
		"$python" cmd/internal/e2e/engines/background.py "$model" "$work/$1" && note "$work/$1" "$model"
}

# methods NAME KEYS plays Delethink and Context-Folding of the gallery.
methods() {
	play examples/methods/delethink.yaml "$work/$1-delethink" --set python.workers=1 --set "policy={kind: server, $2}" &&
		play cmd/internal/e2e/engines/folding.yaml "$work/$1-folding" --set "policy={kind: server, $2}" &&
		"$python" cmd/internal/e2e/engines/methods.py "$model" "$work/$1"-{delethink,folding} && note "$work/$1-delethink" "$model" && note "$work/$1-folding" "$model"
}

# operation NAME KEYS JOB plays a job of the folder operations, with a credit that scores.
operation() {
	local folder=$PWD/cmd/internal/e2e/engines/operations run=$work/$1-$3
	play "$folder/$3.yaml" "$run" --set "policy={kind: server, $2}" \
		--set "credit={path: '$folder/scores.py', args: {log: '$run.jsonl'}}"
}

# operations NAME KEYS writes, gives hints, asks and scores. check.py compares the rows too, so they need no note.
operations() {
	{ operation "$@" write && operation "$@" hints && operation "$@" ask && echo "$work/$1"; } |
		"$python" cmd/internal/e2e/engines/operations/check.py "$model"
}

# program NAME KEYS plays the same tasks with an agent that uses the openai SDK.
program() {
	"$focus" tasks $job --jsonl >"$work/$1.jsonl" &&
		play examples/programs/job.yaml "$work/$1" --set "tasks={path: '$work/$1.jsonl', count: 3}" --set 'reward=[]' --set "policy={kind: server, $2}" \
			--set "player={kind: program, path: examples/programs/calculator.py}" --set "python={interpreter: '$cache/programs/bin/python', workers: 1}" &&
		note "$work/$1" "$model"
}

# shaped NAME URL [KEYS] plays a program with stop strings, a prefill and a forced call.
shaped() {
	"$focus" tasks $job --jsonl | sed "s#^{#{\"server\": \"$2\", #" >"$work/$1.jsonl" &&
		play examples/programs/job.yaml "$work/$1" --set "tasks={path: '$work/$1.jsonl', count: 2}" --set 'reward=[]' --set "policy={kind: server, url: '$2', ${3:-}}" \
			--set "player={kind: program, path: cmd/internal/e2e/engines/shaping.py}" --set python.workers=1 --set run.concurrency=1 --set agent.max_tokens=64 &&
		"$python" cmd/internal/e2e/engines/shaped.py "$model" "$work/$1" && note "$work/$1" "$model"
}

# stopped NAME KEYS ends each reply within its call, so no call can be read. The server must stop
# there, and the stop string must get its logprobs.
stopped() {
	says 'stops +parse_failures' "$focus" run $job --out "$work/$1" "${small[@]}" --set 'agent.stop=["arguments\": {"]' --set "policy={kind: server, $2}" &&
		! grep 'after a stop string' "$work/output" && note "$work/$1" "$model"
}

# every_shape NAME KEYS. Segments are a tree too, whose branches begin within a reply.
every_shape() {
	check "$1: groups" groups "$@"
	check "$1: segments" segments "$@"
	if only_in_all "$1: a tree of whole turns"; then check "$1: a tree" tree "$@"; fi
}

# says PATTERN COMMAND... succeeds if COMMAND does, and prints PATTERN.
says() { "${@:2}" >"$work/output" 2>&1 && grep -qE "$1" "$work/output" || { cat "$work/output"; return 1; }; }
fails() { ! "$@"; }

# said PATTERN... succeeds if the last command of `says` has printed each PATTERN.
said() {
	local pattern
	for pattern; do grep -qE "$pattern" "$work/output" || { cat "$work/output"; return 1; }; done
}

# chat NAME URL needs native tool calls: only the tool submit gives a reward.
chat() {
	says 'above 0.5 in [1-6] of 6' "$focus" run $job --out "$work/$1-chat" "${small[@]}" --set "policy={kind: openai, url: '$2'}" &&
		says '6 of 6 are not exact' "$focus" verify "$work/$1-chat"
}

# weights KEYS CHECKPOINT
weights() { "$focus" weights $job "$2" --version "${2##*/}" --set "policy={kind: server, $1}"; }

# more_replies RUN waits until the log of a run has grown by about a dozen replies.
more_replies() {
	local before deadline=$((SECONDS + 180))
	before=$(cat "$1"/replies/* 2>/dev/null | wc -c)
	until [ "$(cat "$1"/replies/* 2>/dev/null | wc -c)" -gt $((before + 3000)) ]; do
		[ $SECONDS -lt $deadline ] || return
		sleep 0.2
	done
}

# under_way NAME KEYS FIRST LATER... loads each later checkpoint under a job that began with the first.
under_way() {
	local run=$work/$1 checkpoint pid
	start "$1" "$focus" run $job --out "$run" --quiet "${small[@]}" --set tasks.count=5000 --set run.concurrency=6 --set run.drain=3m --set "policy={kind: server, $2}"
	for checkpoint in "${@:4}"; do
		more_replies "$run" && weights "$2" "$checkpoint" || { stop "$1"; cat "$run.log"; return 1; }
	done
	more_replies "$run"
	pid=$(cat "$run.pid") && rm "$run.pid" && kill "$pid"
	wait "$pid"
	[ $? = 130 ] && says ' 0 failed' "$focus" verify "$run" && note "$run" "${@:3}"
}

# steps NAME KEYS FIRST LATER... trains through three later checkpoints, on a server that has the first.
steps() { FOCUS=$focus PYTHONPATH=python "$python" cmd/internal/e2e/engines/steps.py "$work/$1" "{kind: server, $2}" "${@:4}" && note "$work/$1" "${@:3}"; }

# taught NAME TEACHER FLAG... lets a teacher with the embedded model's weights score other weights, for teacher.py.
taught() {
	play $job "$work/$1" --set tasks.count=1 --set search.size=2 --set agent.max_steps=4 --set agent.max_tokens=48 --set "policy={kind: tinylm, model: '$work/v2'}" \
		--set "teacher={$2, top_k: 3}" --set credit=distill "${@:3}" && printf '%s\t%s\n' "$work/$1" "$model" >>"$work/taught"
}

# teaches NAME TEACHER
teaches() {
	check "$1 teaches a tree" taught "$1-taught-tree" "$2" --set 'search={kind: spo-tree, widths: [2, 2]}'
	check "$1 teaches groups" taught "$1-taught" "$2"
	check "$1 teaches folds" taught "$1-taught-folds" "$2" --set 'context={kind: summarize, trigger: {kind: prompt_tokens, max: 150}, max_reply_tokens: 16}'
	check "$1 teaches with a hint" taught "$1-taught-hint" "$2, hint: truth"
}
