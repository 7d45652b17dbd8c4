#!/bin/bash
#SBATCH --job-name=focus-train
#SBATCH --cpus-per-task=8
#SBATCH --requeue
#SBATCH --open-mode=append
# Add your GPUs and a time limit here. The arguments of this script are for train.py.

# After a requeue this job may be on another node, so it replaces its workers with some that know the address.
workers=focus-work-$SLURM_JOB_ID
cancel_workers() { scancel --user="$(id -un)" --name="$workers"; }
cancel_workers
trap cancel_workers EXIT
trap 'exit 143' TERM
sbatch --job-name="$workers" examples/cluster/workers.sbatch "nats://$(hostname):4222" || exit

# The queue has no TLS, which is safe only in a private network.
examples/cluster/supervise.sh 9464 python examples/cluster/train.py --listen 0.0.0.0:4222 --set warnings.unencrypted=ignore \
	--set run.metrics=:9464 "$@"
