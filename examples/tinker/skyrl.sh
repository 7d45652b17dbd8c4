#!/usr/bin/env bash
# Serves the embedded model with SkyRL's Tinker server, on the CPU and only on loopback: skyrl.sh [PORT]
# All its files go into the folder skyrl. The first start needs Python 3.12, and installs 5.5 GB with uv.
set -euo pipefail
mkdir -p skyrl

# The server starts its engine with `uv run --extra tinker --extra jax`, so a project must have these extras.
cat >skyrl/pyproject.toml <<'END'
[project]
name = "tinker-server"
version = "0"
optional-dependencies = {tinker = [], jax = []}
END
if [ ! -e skyrl/.venv/installed.txt ]; then
	uv venv --allow-existing --python 3.12 skyrl/.venv
	# SkyRL's flax fails with a newer jax.
	uv pip install --python skyrl/.venv 'skyrl[tinker,jax]==0.5.0' torch==2.13.0 jax==0.11.2 flax==0.12.12
	uv pip freeze --python skyrl/.venv >skyrl/.venv/installed.txt
fi
if [ ! -d skyrl/tinylm ]; then
	focus new quickstart skyrl/quickstart >/dev/null
	sed -i.bak 's/"bfloat16"/"float32"/' skyrl/quickstart/tinylm/config.json
	mv skyrl/quickstart/tinylm skyrl/tinylm
fi

export HF_HUB_OFFLINE=1 HF_HUB_DISABLE_TELEMETRY=1 DO_NOT_TRACK=1 TINKER_TELEMETRY=0 JAX_PLATFORMS=cpu
export JAX_COMPILATION_CACHE_DIR=${JAX_COMPILATION_CACHE_DIR:-$PWD/skyrl/compiled}
# The server asks for no key, and its default host is 0.0.0.0. JAX compiles each shape, so the batch sizes are fixed.
# Each start of train.py takes an adapter, which the server frees about five minutes after that process has ended.
exec uv run --project skyrl --no-sync --offline -m skyrl.tinker.api --host 127.0.0.1 --port "${1:-8000}" \
	--base-model skyrl/tinylm --checkpoints-base "$PWD/skyrl/checkpoints" --database-url "sqlite:///$PWD/skyrl/tinker.db" \
	--backend jax --backend-config '{"max_lora_adapters": 8, "max_lora_rank": 8, "sample_max_num_sequences": 4, "train_micro_batch_size": 4}'
