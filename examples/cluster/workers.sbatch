#!/bin/bash
#SBATCH --job-name=focus-work
#SBATCH --array=1-16
#SBATCH --cpus-per-task=8
#SBATCH --requeue
#SBATCH --open-mode=append

# Each job of the array is one worker, and joins as soon as Slurm has room for it. Several can share a node.
port=$((9464 + SLURM_ARRAY_TASK_ID))
# Outside a private network, use TLS in place of --unencrypted.
exec examples/cluster/supervise.sh $port focus work "$@" --unencrypted --metrics ":$port" \
	--name "slurm-$SLURM_JOB_ID" --dir "${TMPDIR:-/tmp}/focus-$SLURM_JOB_ID" --set "python.workers=$SLURM_CPUS_PER_TASK"
