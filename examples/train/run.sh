#!/bin/sh
# Trains a model: run.sh [FILE.py] [FLAG...]. FILE.py is train.py, smollm.py, distill.py, long_texts/main.py, arms/run.py, compare.py or another script below this folder, and the flags are for it.
# Python packages are installed outside of the repository.
set -eu
root=$(cd "$(dirname "$0")/../.." && pwd)
case "${1:-}" in
*.py) script=$1 && shift ;;
*) script=train.py ;;
esac
home=${FOCUS_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/focus}/train
if ! cmp -s "$root/examples/train/requirements.txt" "$home/installed.txt"; then
	echo "installing PyTorch, transformers and TRL in $home: some minutes, and 6 GB of disk" >&2
	python3 -m venv "$home"
	"$home/bin/pip" install -q --disable-pip-version-check -r "$root/examples/train/requirements.txt"
	cp "$root/examples/train/requirements.txt" "$home/installed.txt"
fi
go -C "$root" build -o "$home/bin/focus" ./cmd/focus
PYTHONPATH="$root/python:$root/examples/train" exec "$home/bin/python" "$root/examples/train/$script" --focus "$home/bin/focus" "$@"
