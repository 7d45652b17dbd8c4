#!/usr/bin/env bash
# Makes the pictures of the README: plays an example and photographs its pages. Needs Chromium.
set -euo pipefail
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
trap 'kill "${server:-}" 2>/dev/null || true; rm -rf "$work"' EXIT
browser=$(command -v chromium-headless-shell || command -v chromium)

go build -o "$work/focus" ./cmd/focus
"$work/focus" run examples/search/tree-grpo.yaml --out "$work/tree-grpo" --quiet >"$work/summary"
"$work/focus" view "$work/tree-grpo" --addr 127.0.0.1:0 --no-key 2>"$work/log" &
server=$!
until address=$(grep -o 'http://[^ ]*' "$work/log"); do sleep 0.1; done
run=$(awk '$1 == "run" { print $2 }' "$work/summary")
while curl -sf "$address$run/" | grep -q "Reading the index"; do sleep 0.1; done

picture() { # picture NAME HEIGHT PAGE
	timeout 60 "$browser" --no-sandbox --hide-scrollbars --window-size="1280,$2" --screenshot="docs/pictures/$1.png" "$address$run/$3" 2>/dev/null
}
picture run 860 ""
picture tree 900 "tree/calculator-1-2?at=16&x=1"
ls -l docs/pictures/*.png
