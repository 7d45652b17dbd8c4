#!/bin/sh
# Compares the strategies on one job, for README.md: run.sh tools|folds|segments [FLAG...]
set -eu
cd "$(dirname "$0")/../.."
job=$1 && shift
case $job in
tools) set -- --model policy/tinylm/model --max-tokens 1024 "$@" ;;
folds) set -- --model policy/tinylm/model --max-tokens 1024 --layers 2 "$@" ;;
segments) set -- --model HuggingFaceTB/SmolLM2-135M-Instruct --layers 1 --tasks 12 "$@" ;;
esac
exec focus-gradients "bench/gradients/$job.yaml" --credit rloo --credit td \
	--search '{kind: group, size: 8, pilot: 4}' \
	--search '{kind: treerl, chains: 4, places: 1, branches: 1, score: sum, min_score: 0.7}' \
	--search all "$@"
