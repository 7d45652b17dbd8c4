# Jobs with pictures against real servers. Each notes its run in $work/runs, for rescore.py. It needs cmd/internal/e2e/engines/jobs.sh.

# asked NAME URL CHECKPOINT [FLAG...] plays two tasks. CHECKPOINT can have that of a teacher after a tab.
asked() {
	play cmd/internal/e2e/pictures/job.yaml "$work/$1" --set "tasks={path: '$work/tasks.jsonl', count: 2}" --set "policy={kind: server, url: '$2'}" \
		--set "python={interpreter: '$python', workers: 1}" "${@:4}" && note "$work/$1" "$3"
}

# shown is like asked, with a tool that returns pictures.
shown() { asked "$@" --set env=cmd/internal/e2e/pictures/sums.py; }

# every_shape_shown SERVER URL
every_shape_shown() {
	check "$1: groups" shown "$1-groups" "$2" "$tiny" --set tasks.count=4 --set search.size=4 --set agent.max_steps=1
	check "$1: turns with pictures from a tool" shown "$1-turns" "$2" "$tiny"
	check "$1: a tree" shown "$1-tree" "$2" "$tiny" --set 'search={kind: spo-tree, widths: [2, 2]}'
	# The trigger fires at the last step, where a fold needs the final turn after it. Only some rollouts get that far.
	check "$1: a fold" shown "$1-fold" "$2" "$tiny" --set agent.final_answer=true --set search.size=8 \
		--set 'context={kind: summarize, trigger: {kind: prompt_tokens, max: 170}, max_reply_tokens: 16}'
	check "$1: an agent with the openai SDK" asked "$1-agent" "$2" "$tiny" --set 'player={kind: program, path: cmd/internal/e2e/pictures/agent.py}'
	check "$1: transparency and EXIF rotation" shown "$1-ambiguous" "$2" "$tiny" --set "tasks=$work/ambiguous.jsonl" \
		--set search.size=1 --set credit.singleton=raw --set sampling.temperature=0 --set agent.max_steps=1
}

# taught_shown NAME URL CHECKPOINT TEACHER_URL TEACHER_CHECKPOINT
taught_shown() { shown "$1" "$2" "$3"$'\t'"$5" --set "teacher={kind: server, url: '$4', top_k: 3}" --set credit=distill; }

# trained_shown SERVER URL needs a server that has v2.
trained_shown() {
	FOCUS=$focus PYTHONPATH=python "$python" cmd/internal/e2e/pictures/trainer.py "$1" "$2" "$work" && note "$work/$1-trained" "$work/v2"
}

# colours URL MODEL plays the Parquet file of colours.py.
colours() {
	play cmd/internal/e2e/pictures/colours.yaml "$work/smolvlm-colours" --set "tasks=$work/colours.parquet" --set "policy={kind: server, url: '$1'}" &&
		note "$work/smolvlm-colours" "$2"
}
