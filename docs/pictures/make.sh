#!/usr/bin/env bash
# Makes all pictures but performance.png: runs the tutorial's training and some examples, and photographs
# their pages. It needs Chromium, a sandbox, and a `python` with examples/train/requirements.txt.
# FOCUS names a program that is already built.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d)
trap 'kill "${server:-}" 2>/dev/null || true; rm -rf "$work"' EXIT
browser=$(command -v chromium-headless-shell || command -v chromium)
if [ -n "${FOCUS:-}" ]; then ln -s "$FOCUS" "$work/focus"; else go -C "$root" build -o "$work/focus" ./cmd/focus; fi
export FOCUS=$work/focus PATH=$work:$PATH PYTHONPATH=$root/dataset/python
cd "$work"

show() { # show RUN starts the viewer, and sets page to the address of the run
	kill "${server:-}" 2>/dev/null || true
	: >log
	focus view "$1" --addr 127.0.0.1:0 --no-key 2>log &
	server=$!
	until address=$(grep -o 'http://[^ ]*' log); do sleep 0.1; done
	page=$(curl -sf -o /dev/null -w '%{redirect_url}' "$address")
	while [[ $(curl -sf "$page") == *"Reading the index"* ]]; do sleep 0.1; done
}

picture() { # picture NAME WIDTH,HEIGHT PATH
	timeout 120 "$browser" --no-sandbox --hide-scrollbars --window-size="$2" --screenshot="$root/docs/pictures/$1.png" "$page$3" 2>/dev/null
}

save() { # save FILE PAGE writes the block that the page gives this name
	awk -v start="as \`$1\`:" 'index($0, start) { found = 1 } found && /^```/ { if (inside) exit; inside = 1; next } inside' "$root/$2" >"$1"
}

for file in make_tasks.py score.py target.yaml train.py; do save $file docs/tutorial.md; done
# The tutorial evaluates before and after the training. The picture also has every third step.
sed -i 's/^\( *\)job.update_weights(.*/&\n\1if step % 3 == 0: job.evaluate("test.jsonl")/' train.py
focus new quickstart
python make_tasks.py
python train.py
show runs/train
picture training 1000,572 ""

focus new code
focus run code/job.yaml --quiet
show runs/code
picture rollout 1100,800 "rollout/$(focus inspect runs/code --reward 0 --task vowels | awk '/ task vowels,/ && !found++ { print $1 }')"

focus run "$root/examples/search/tree-grpo.yaml" --out tree-grpo --quiet
show tree-grpo
picture tree 1280,940 "tree/calculator-1-2?at=16&x=1"

save retry.py README.md
focus run quickstart/job.yaml --out runs/tree --set search=retry.py --set tasks.count=10 --quiet
show runs/tree
picture search 1000,660 tree/calculator-1-9

python "$root/docs/pictures/both_trainers.py" "$root/docs/pictures/trl.svg"
ls -l "$root"/docs/pictures/*.png
