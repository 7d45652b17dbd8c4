#!/usr/bin/env bash
# Makes the images of the manual, except performance.png: runs an example, and takes a screenshot of the viewer.
#
#   make.sh               all images
#   make.sh fold tree     only these; the others are agent, rollout, training and trl
#
# It needs Chromium, and a `python` with examples/train/requirements.txt. agent, training and trl take a minute or
# more, agent downloads a model, and rollout needs a sandbox. FOCUS names a program that is already built, and
# AGENT_RUN the absolute path of a finished run of the starter `agent`.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d)
trap 'kill "${server:-}" 2>/dev/null || true; rm -rf "$work"' EXIT

show() { # show RUN starts the viewer, and sets page to the address of the run
	kill "${server:-}" 2>/dev/null || true
	: >log
	focus view "$1" --addr 127.0.0.1:0 --no-key 2>log &
	server=$!
	until address=$(grep -o 'http://[^ ]*' log); do sleep 0.1; done
	page=$(curl -sf -o /dev/null -w '%{redirect_url}' "$address")
	while [[ $(curl -sf "$page") == *"Reading the index"* ]]; do sleep 0.1; done
}

screenshot() { # screenshot NAME WIDTH,HEIGHT URL
	timeout 120 "$browser" --no-sandbox --disable-background-networking --hide-scrollbars --window-size="$2" \
		--screenshot="$root/docs/pictures/$1.png" "$3" 2>/dev/null
}

# Chromium draws nothing if it scrolls to an anchor, so this takes a copy of the page in which the rest is hidden.
screenshot_of_turn() { # screenshot_of_turn NAME WIDTH,HEIGHT ROLLOUT TURN [CSS]
	{
		curl -sf "${page}rollout/$3"
		echo "<style>$(curl -sf "${address}view.css")"
		echo ".top, main > :not(.talk), .heads, .pair:not(:has(#t$4)) { display: none; }"
		echo "main { padding-top: 0; } .step { border: 0; } ${5:-}</style>"
	} >turn.html
	screenshot "$1" "$2" "file://$work/turn.html"
}

crop() { # crop NAME TOP BOTTOM
	python -c 'import sys; from PIL import Image
image = Image.open(sys.argv[1])
image.crop((0, int(sys.argv[2]), image.width, int(sys.argv[3]))).save(sys.argv[1], optimize=True)' "$root/docs/pictures/$1.png" "$2" "$3"
}

python_of() { # python_of PAGE N prints the first N blocks of Python
	awk -v n="$2" '/^```/ { inside = $0 == "```python" && ++seen <= n; next } inside' "$root/$1"
}

make_agent() {
	local run=${AGENT_RUN:-runs/agent}
	if [ -z "${AGENT_RUN:-}" ]; then
		focus new agent
		focus run agent/job.yaml --out "$run" --quiet
	fi
	show "$run"
	# The replaced text is scrolled to its beginning, where the ticket has the email address.
	screenshot_of_turn agent 1200,580 "$(focus inspect "$run" --task desk-0 --reward 1 | awk '/ task desk-0,/ { last = $1 } END { print last }')" 3 \
		".record { flex-direction: column; }"
}

make_fold() {
	python_of README.md 2 >readme.py
	python readme.py
	show runs/fold
	screenshot_of_turn fold 1200,752 "$(focus inspect runs/fold --task Oskar-Rosa --reward 0 | awk '/ task Oskar-Rosa,/ && !found++ { print $1 }')" 6
}

make_rollout() {
	focus new code
	focus run code/job.yaml --quiet
	show runs/code
	screenshot rollout 1100,950 "${page}rollout/$(focus inspect runs/code --reward 0 --task vowels | awk '/ task vowels,/ && !found++ { print $1 }')"
}

make_tree() {
	focus run "$root/examples/search/tree-grpo.yaml" --out tree-grpo --quiet
	show tree-grpo
	screenshot tree 1280,940 "${page}tree/calculator-1-2?at=16&x=1"
}

make_training() {
	# The tutorial evaluates before and after the training. The image also has every second step, and each step's reward.
	python_of docs/tutorial.md 6 | sed 's/max_steps=10,/& logging_steps=1, eval_strategy="steps", eval_steps=2,/' >train.py
	python train.py
	show out/focus/train-1
	screenshot training 1000,760 "$page"
	crop training 0 345
}

make_trl() { python "$root/docs/pictures/both_trainers.py" "$root/docs/pictures/trl.svg"; }

[ $# != 0 ] || set -- agent fold rollout tree training trl
for name; do
	declare -F "make_$name" >/dev/null || { echo "there is no image $name" >&2; exit 2; }
done
browser=$(command -v chromium-headless-shell || command -v chromium)
if [ -n "${FOCUS:-}" ]; then ln -s "$FOCUS" "$work/focus"; else go -C "$root" build -o "$work/focus" ./cmd/focus; fi
export FOCUS=$work/focus PATH=$work:$PATH PYTHONPATH=$root/python
cd "$work"
focus new quickstart >/dev/null
for name; do "make_$name"; done
