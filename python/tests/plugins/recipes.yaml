# Published recipes, and the settings that decide their loss, advantages, sampling and schedule. A model chose them
# from the authors' scripts. docs/reference/recipes.md lists the verdicts, and recipes.py reads this file.
#
#   source        the repository, the path and the commit. A recipe without a script has `rests_on` instead.
#   asynchronous  says that rollouts go on across updates. slime and miles then need another rollout function.
#   settings      what stays, in the names of today's release, and with the defaults of the recipe's own release.
#                 `+` marks a key that verl's config lacks.
#   moved         settings whose work the job or the plug-in takes over. The rules must refuse each of them.
#   job           the keys of a job with the recipe's shape. Its Python files are stand-ins from examples/.
#   change        `text` for the manual. The rules say `refused` until the recipe has `set` and lacks `drop`.
#   blocked       `text` for the manual, and `refused` if the trainer has a plug-in.
#
# A recipe without `change` and `blocked` is accepted.

# With compaction

- name: CompactionRL
  trainer: slime
  source:
    repository: THUDM/CompactionRL
    path: slime/compactionrl/configs/glm47_flash/paper.yaml
    commit: 444ea84f2cf58514caaefe3a5c7a919a804a2005
  # These are the paper's settings. reference.yaml, beside them, has another loss and sends weights every 8 updates.
  # The recipe's background buffer becomes the fully asynchronous mode.
  asynchronous: true
  settings:
    --advantage-estimator: ppo
    --gamma: 1.0
    --kl-coef: 0.0
    --eps-clip: 0.2
    --eps-clip-high: 0.2
    --calculate-per-token-loss: true
    --use-rollout-logprobs: true
    --num-critic-only-steps: 50
    --n-samples-per-prompt: 1
    --rollout-batch-size: 128
    --global-batch-size: 128
    --rollout-max-response-len: 10240
    --rollout-max-context-len: 65536
    # Only the recipe's fork of slime has these flags. Its --lambd-critic is 1.
    --use-compaction-gae: true
    --use-length-adaptive-gae: true
    --length-adaptive-alpha: 1.5
    --critic-train-epoch: 2
  moved: {--rollout-buffer-url: "http://127.0.0.1:32000"}
  job: {context: {kind: summarize, max_prompt_tokens: 55296}}
  change:
    text: It loses its factor for early sequences. slime also lacks its λ by length, and its second epoch of the critic.
    refused: does not know --use-compaction-gae
    drop: [--use-compaction-gae, --use-length-adaptive-gae, --length-adaptive-alpha, --critic-train-epoch]

- name: prime-rl's GLM-4.5-Air SWE
  trainer: prime-rl
  source:
    repository: PrimeIntellect-ai/prime-rl
    path: examples/advanced/glm-4.5-air/swe.toml
    commit: 559b44772e471d1538537b8805cc77f3824a5e64
  settings:
    orchestrator: {batch_size: 256, group_size: 16, max_off_policy_steps: 32}
    orchestrator.algo: {type: grpo, length_penalty.type: linear}
    trainer.enable_router_replay: true
  job: {context: {kind: summarize, max_prompt_tokens: 65536}, arrays: [routed_experts]}
  blocked: {text: no plug-in for prime-rl}

- name: SkyRL-Agent's MemAgent
  trainer: Tinker
  source:
    repository: NovaSky-AI/SkyRL
    path: skyrl-agent/examples/run_tinker/tinker_memagent.sh
    commit: a9564572eb8e91076be43c1bd5e4615e3de17265
  # The sampling parameters are from tinker_memagent.yaml beside it, which was read at c46465d0.
  settings:
    lora_rank: 128
    loss_fn: ppo
    batch_size: 32
    group_size: 8
    normalize_advantages: false
    generator.sampling_params: {temperature: 1.0, top_p: 1, max_tokens: 8192}
    generator.val_config.sampling_params: {temperature: 0.7, top_p: 0.95}
  job: {context: methods/memagent.py}

- name: slime's coding agent
  trainer: slime
  source:
    repository: THUDM/slime
    path: examples/coding_agent_rl/run_qwen36_35b_a3b_swe_8nodes.sh
    commit: 0b0c277d5b4cc66efc3b6db269e2e5184e8f3b1e
  # The recipe asks for GRPO. If a rollout has several sequences, slime compares the whole batch instead.
  # focus compares the rollouts of each task.
  settings:
    --advantage-estimator: grpo
    --kl-coef: 0.0
    --eps-clip: 0.2
    --eps-clip-high: 0.28
    --n-samples-per-prompt: 8
    --rollout-batch-size: 8
    --global-batch-size: 64
    --num-steps-per-rollout: 1
    --use-dynamic-batch-size: true
    --colocate: true
    --rollout-temperature: 1.0
    --rollout-max-response-len: 32768
    --rollout-max-context-len: 96000
  moved:
    --custom-generate-function-path: examples.coding_agent_rl.generate.generate
    --rollout-stop-token-ids: [248046, 248044]
  job: {player: {kind: program, agent: claude-code}, credit: grpo}

- name: FoldAgent
  trainer: verl
  source:
    repository: sunnweiwei/FoldAgent
    path: scripts/train_bc_qwen3_8b.sh
    commit: 85391fa436df0cae101357919de27bca88e28fd2
  # Its code gives a marked turn the group's highest or lowest advantage. That needs an estimator in Python, because
  # `credit: fold` has the formula of the paper.
  # Its mini-batch is larger than its batch, which verl 0.10 itself allows only with use_dynamic_bsz.
  settings:
    data: {train_batch_size: 32, max_prompt_length: 8192, max_response_length: 32768}
    actor_rollout_ref.actor.ppo_mini_batch_size: 128
    actor_rollout_ref.rollout: {name: vllm, n: 8, calculate_log_probs: true}
  moved:
    algorithm.adv_estimator: foldgrpo
    actor_rollout_ref.rollout.agent.default_agent_loop: fold_agent
  job: {context: methods/context_folding.py, credit: methods/gigpo.py}

- name: MemAgent
  trainer: verl
  source:
    repository: BytedTsinghua-SIA/MemAgent
    path: run_memory_7B.sh
    commit: 76b7a658988e4ea53d7388a62de6c0ce79084146
  settings:
    algorithm.norm_adv_by_std_in_grpo: false # `grpo_use_adv` in its fork
    data: {train_batch_size: 128, max_prompt_length: 8192, max_response_length: 1024}
    actor_rollout_ref.actor:
      ppo_mini_batch_size: 8
      use_dynamic_bsz: true
      loss_agg_mode: token-mean
      clip_ratio_high: 0.2
      use_kl_loss: true
      kl_loss_coef: 0.001
      kl_loss_type: low_var_kl
    actor_rollout_ref.rollout: {name: vllm, n: 16, temperature: 1, top_p: 1.0}
    actor_rollout_ref.rollout.val_kwargs: {n: 4, do_sample: true, temperature: 1.0, top_p: 0.7}
  moved: {algorithm.adv_estimator: grpo, reward.reward_manager.name: thread}
  job: {context: methods/memagent.py, credit: drgrpo}

- name: verl-recipe's summarizer
  trainer: verl
  source:
    repository: verl-project/verl-recipe
    path: context_management/example/run_summarizer.sh
    commit: f58a5d6ecf81aa3c3067ed185e1f40d5ac36f8e6
  settings:
    data: {train_batch_size: 128, max_prompt_length: 2048, max_response_length: 16384}
    actor_rollout_ref.actor: {ppo_mini_batch_size: 32, use_dynamic_bsz: true}
    actor_rollout_ref.rollout: {name: vllm, n: 8, multi_turn.enable: true}
  moved:
    algorithm.adv_estimator: grpo
    actor_rollout_ref.rollout.agent.default_agent_loop: naive_summarizer_agent
  job: {context: summarize, credit: grpo}

# With trees

- name: Tree-GRPO
  trainer: verl
  source:
    repository: AMAP-ML/Tree-GRPO
    path: train_multihopqa_tree_search.sh
    commit: 90b170995d996d772d68117e0c7bd0b8fe00d393
  settings:
    data: {train_batch_size: 512, max_prompt_length: 4096, max_response_length: 500}
    actor_rollout_ref.actor:
      ppo_mini_batch_size: 64
      loss_agg_mode: token-mean
      entropy_coeff: 0.001
      use_kl_loss: true
      kl_loss_coef: 0.001
      kl_loss_type: low_var_kl
    actor_rollout_ref.rollout: {name: vllm, n: 6, temperature: 1, top_p: 0.95} # n is `ts_m` times `ts_k` in its fork
  moved: {algorithm.adv_estimator: tree}
  job:
    search: {kind: tree-grpo, trees: 2, nodes: 2, rounds: 1, keep: 3}
    credit: {kind: tree-grpo, form: sum}

- name: ARPO
  trainer: verl
  source:
    repository: RUC-NLPIR/ARPO
    path: ARPO/scripts/ARPO_7B_Reasoning_1node.sh
    commit: a95cd0894b53e97595845bd680ed7e85524a2244
  settings:
    data: {train_batch_size: 128, max_prompt_length: 1536, max_response_length: 4096}
    actor_rollout_ref.actor:
      ppo_mini_batch_size: 16
      use_dynamic_bsz: true
      loss_agg_mode: token-mean
      use_kl_loss: true
      kl_loss_coef: 0.0
      kl_loss_type: low_var_kl
    actor_rollout_ref.rollout: {name: vllm, n: 16}
  moved:
    algorithm.adv_estimator: grpo
    reward.custom_reward_function.path: deep_research.py
  job:
    search: {kind: arpo, size: 16, roots: 8, beam: 2, branch: 0.5}
    credit: grpo

# Other agents

- name: SAO
  trainer: verl
  rests_on: >-
    The answer of 2026-07-21 in issue 7100 of verl-project/verl, which is a thread and has no commit. Only its first
    three settings could be read, so the mode is our choice. The critic's two epochs are from the issue's summary of the
    paper. The paper's mask of tokens and its frozen attention in the critic are not among these settings.
  asynchronous: true
  settings:
    algorithm: {adv_estimator: gae, rollout_correction.bypass_mode: true}
    actor_rollout_ref.rollout.n: 1
    critic.ppo_epochs: 2
    trainer.v1.trainer_mode: separate_async
  job: {}

- name: Search-R1 with PPO
  trainer: verl
  source:
    repository: PeterGriffinJin/Search-R1
    path: train_ppo.sh
    commit: a14dc3a4ffc6fe88c1e95038d9738e21ba3f7a06
  settings:
    # Without use_kl_loss, its fork always puts the KL into the reward.
    algorithm: {adv_estimator: gae, gamma: 1.0, lam: 1.0, use_kl_in_reward: true, kl_penalty: kl, kl_ctrl.kl_coef: 0.001}
    data: {train_batch_size: 512, max_prompt_length: 4096, max_response_length: 500}
    actor_rollout_ref.actor: {ppo_mini_batch_size: 256, entropy_coeff: 0.001}
    actor_rollout_ref.rollout: {name: vllm, n: 1, temperature: 1, top_p: 0.95}
    critic: {ppo_mini_batch_size: 256, cliprange_value: 0.5}
    trainer.critic_warmup: 0
  job: {agent: {stop: ["</search>", "</answer>"]}}
  change:
    text: Its KL moves from the reward into the loss.
    refused: algorithm.use_kl_in_reward
    drop: [algorithm.use_kl_in_reward]
    set: {actor_rollout_ref.actor: {use_kl_loss: true, kl_loss_coef: 0.001}}

- name: DeepSWE
  trainer: verl
  source:
    repository: rllm-org/rllm
    path: examples/swe/train_deepswe_32b.sh
    commit: 0ffd38407f30d492563bc950df0658386372c415
  settings:
    data: {train_batch_size: 8, max_prompt_length: 4096, max_response_length: 32768}
    actor_rollout_ref.actor:
      ppo_mini_batch_size: 8
      loss_agg_mode: seq-mean-token-sum
      clip_ratio_high: 0.28
      entropy_coeff: 0.0
      use_kl_loss: false
    actor_rollout_ref.rollout: {name: vllm, n: 8, temperature: 1.0, val_kwargs: {n: 1, temperature: 0}}
  moved: {algorithm.adv_estimator: rloo} # `loop` in its fork
  job: {credit: {kind: rloo, overlong: mask}, agent: {max_steps: 50}}

- name: verl-recipe's DeepSWE
  trainer: verl
  source:
    repository: verl-project/verl-recipe
    path: deepswe/run_qwen3_5_35b_deepswe.sh
    commit: e360ed25208820a45a14f31c4473e10cb141ed5c
  # It calls examples/tpu/grpo/run_qwen3_5_torchtitan.sh of verl, which was read at 4b1a605a and has the mode.
  # Its estimator leaves a rollout out of both the mean and the deviation, which needs an estimator in Python.
  asynchronous: true
  settings:
    model_engine: torchtitan
    algorithm.rollout_correction: {bypass_mode: false, rollout_rs: seq_mean_k1, rollout_rs_threshold: "0.999_1.002"}
    data: {train_batch_size: 16, max_prompt_length: 8192, max_response_length: 57344}
    actor_rollout_ref.actor:
      ppo_mini_batch_size: 16
      policy_loss.loss_mode: vanilla
      loss_agg_mode: token-mean
      clip_ratio_low: 0.2
      clip_ratio_high: 0.28
      use_kl_loss: false
    actor_rollout_ref.rollout: {name: vllm, n: 16, temperature: 1.0, top_p: 1.0, calculate_log_probs: true}
    trainer.v1:
      trainer_mode: separate_async
      separate_async: {num_warmup_batches: 1, parameter_sync_step: 1}
      sampler: {max_off_policy_threshold: 2, max_off_policy_strategy: wait}
  moved:
    algorithm.adv_estimator: grpo_loo
    reward.custom_reward_function.path: pkg://uni_agent.framework.task_runner
  job: {credit: methods/gigpo.py}

- name: verl-recipe's ECHO
  trainer: verl
  source:
    repository: verl-project/verl-recipe
    path: echo/run_echo.sh
    commit: c959181075c6733231b7795435772f3c2972c646
  settings:
    +actor_rollout_ref.echo_aux_token_loss_coeff: 0.05
    data: {train_batch_size: 16, max_prompt_length: 1536, max_response_length: 16384}
    actor_rollout_ref.actor: {ppo_mini_batch_size: 16, loss_agg_mode: seq-mean-token-mean, use_kl_loss: false}
    actor_rollout_ref.rollout: {name: vllm, n: 16, temperature: 0.8, calculate_log_probs: true}
  moved:
    algorithm.adv_estimator: grpo
    actor_rollout_ref.rollout.agent.default_agent_loop: echo_agent
    actor_rollout_ref.rollout.multi_turn.max_assistant_turns: 16
  job: {credit: grpo, agent: {max_steps: 16}}
  blocked:
    text: a loss on observations
    refused: does not know actor_rollout_ref.echo_aux_token_loss_coeff

- name: uni-agent's Claude Code
  trainer: verl
  source:
    repository: verl-project/uni-agent
    path: examples/blackbox_recipes/claude_code/run_train.sh
    commit: 6f4a7c974b71cac30019c1209bf4c6ca54f8613a
  # The script overrides config/claude_code_megatron_v1.yaml, which has bypass_mode and the loss.
  # verl 0.10 itself wants a train_batch_size of 64 for these four updates between two loads of weights.
  asynchronous: true
  settings:
    model_engine: megatron
    algorithm.rollout_correction.bypass_mode: true
    data: {train_batch_size: 16, max_prompt_length: 4096, max_response_length: 131072}
    actor_rollout_ref.actor:
      ppo_mini_batch_size: 16
      use_dynamic_bsz: true
      loss_agg_mode: token-mean
      clip_ratio_low: 0.2
      clip_ratio_high: 0.28
      clip_ratio_c: 10.0
      use_kl_loss: false
    actor_rollout_ref.rollout: {name: vllm, n: 8, temperature: 1.0, top_p: 1.0, top_k: -1, calculate_log_probs: true}
    trainer.v1: {trainer_mode: separate_async, separate_async: {num_warmup_batches: 1, parameter_sync_step: 4}}
  moved:
    algorithm.adv_estimator: grpo
    +actor_rollout_ref.rollout.custom.agent_framework.gateway_count: 1
    reward.custom_reward_function.path: pkg://examples.blackbox_recipes.claude_code.reward
  job: {player: {kind: program, agent: claude-code}, credit: grpo}

- name: uni-agent's Qwen3 MoE
  trainer: verl
  source:
    repository: verl-project/uni-agent
    path: examples/quickstart/training/train_qwen3_moe.sh
    commit: 6f4a7c974b71cac30019c1209bf4c6ca54f8613a
  asynchronous: true
  settings:
    model_engine: megatron
    algorithm.rollout_correction: {bypass_mode: false, rollout_is: null, rollout_rs: null}
    data: {train_batch_size: 64, max_prompt_length: 8192, max_response_length: 131072}
    actor_rollout_ref.actor:
      ppo_mini_batch_size: 16
      use_dynamic_bsz: true
      policy_loss.loss_mode: vanilla
      loss_agg_mode: token-mean
      clip_ratio_low: 0.2
      clip_ratio_high: 0.28
      clip_ratio_c: 10.0
      use_kl_loss: false
      megatron.router_replay.mode: disabled
    actor_rollout_ref.rollout: {name: vllm, n: 8, temperature: 1.0, top_p: 1.0, top_k: -1, calculate_log_probs: true}
    actor_rollout_ref.rollout.val_kwargs: {n: 1, do_sample: true, temperature: 1.0, top_p: 0.95}
    reward.reward_manager.name: dapo
    +reward.reward_kwargs: {max_resp_len: 131072, overlong_buffer_cfg: {enable: false, len: 4096, penalty_factor: 1.0}}
    trainer.v1: {trainer_mode: colocate_async, colocate_async.num_warmup_batches: 1}
  moved:
    algorithm.adv_estimator: grpo
    +actor_rollout_ref.rollout.custom.agent_framework.gateway_count: 8
  job: {credit: grpo, warnings: {staleness-uncorrected: ignore}}

- name: slime's tau-bench
  trainer: slime
  source:
    repository: THUDM/slime
    path: examples/tau-bench/run_qwen3_4B.sh
    commit: 0b0c277d5b4cc66efc3b6db269e2e5184e8f3b1e
  settings:
    --advantage-estimator: grpo
    --use-kl-loss: true
    --kl-loss-coef: 0.0
    --eps-clip: 0.2
    --eps-clip-high: 0.28
    --dynamic-sampling-filter-path: slime.rollout.filter_hub.dynamic_sampling_filters.check_reward_nonzero_std
    --n-samples-per-prompt: 8
    --rollout-batch-size: 32
    --global-batch-size: 256
    --use-dynamic-batch-size: true
    --balance-data: true
    --colocate: true
    --rollout-temperature: 1
    --rollout-max-response-len: 1024
    --eval-top-k: 1
  moved: {--custom-generate-function-path: generate_with_tau.generate}
  job: {credit: grpo}

- name: slime's multi-agent
  trainer: slime
  source:
    repository: THUDM/slime
    path: examples/multi_agent/run-qwen3-30B-A3B-multi-agent.sh
    commit: 0b0c277d5b4cc66efc3b6db269e2e5184e8f3b1e
  # It asks for GRPO, and slime compares the whole batch instead, as for the coding agent.
  settings:
    --advantage-estimator: grpo
    --use-kl-loss: true
    --kl-loss-coef: 0.0
    --eps-clip: 0.2
    --eps-clip-high: 0.28
    --use-rollout-logprobs: true
    --n-samples-per-prompt: 8
    --rollout-batch-size: 32
    --global-batch-size: 256
    --use-dynamic-batch-size: true
    --balance-data: true
    --colocate: true
    --rollout-temperature: 1
    --rollout-max-response-len: 8192
    --rollout-max-context-len: 16384
  moved:
    --custom-generate-function-path: examples.multi_agent.rollout_with_multi_agents.generate_with_multi_agents
    --rm-type: deepscaler
    --apply-chat-template: true
  job:
    player: {kind: program, path: programs/rally.py, models: {solver: policy, rewriter: policy, selector: policy}}
    credit: grpo

- name: miles' Harbor SWE
  trainer: miles
  source:
    repository: radixark/miles
    path: examples/swe-agent-harbor-docker/run.py
    commit: cacb3cc0c2837ad42cfec4e327e8d39a51050b24
  settings:
    --advantage-estimator: grpo
    --use-kl-loss: true
    --kl-loss-coef: 0.01
    --eps-clip: 0.2
    --eps-clip-high: 0.28
    --dynamic-sampling-filter-path: miles.rollout.filter_hub.dynamic_sampling_filters.check_no_aborted
    --n-samples-per-prompt: 8
    --rollout-batch-size: 4
    --global-batch-size: 32
    --use-dynamic-batch-size: true
    --balance-data: true
    --colocate: true
    --rollout-temperature: 0.8
    --rollout-max-response-len: 8192
    --max-seq-len: 65536
  moved:
    --custom-generate-function-path: miles.rollout.generate_hub.agentic_tool_call.generate
    --custom-agent-function-path: swe_agent_function.run
    --custom-rm-path: generate.reward_func
    --use-session-server: true
    --tito-model: glm47
  job: {player: {kind: program, agent: mini-swe-agent}, credit: grpo}

- name: miles' GLM-4.7-Flash
  trainer: miles
  source:
    repository: radixark/miles
    path: examples/swe-agent-harbor-docker/run-glm47-flash-agentic-async.py
    commit: cacb3cc0c2837ad42cfec4e327e8d39a51050b24
  asynchronous: true
  settings:
    --advantage-estimator: grpo
    --use-kl-loss: true
    --kl-loss-coef: 0.01
    --eps-clip: 0.2
    --eps-clip-high: 0.28
    --dynamic-sampling-filter-path: miles.rollout.filter_hub.dynamic_sampling_filters.check_no_aborted
    --n-samples-per-prompt: 4
    --rollout-batch-size: 32
    --over-sampling-batch-size: 64
    --global-batch-size: 32
    --use-dynamic-batch-size: true
    --balance-data: true
    --pause-generation-mode: in_place
    --update-weight-transfer-mode: broadcast
    --rollout-temperature: 0.8
    --rollout-max-response-len: 8192
    --max-seq-len: 16384
  moved:
    --fully-async: true # the plug-in has a function for this mode
    --custom-agent-function-path: swe_agent_function.run
    --custom-generate-function-path: miles.rollout.generate_hub.agentic_tool_call.generate
    --custom-rm-path: generate.reward_func
    --use-session-server: true
    --tito-model: glm47
  job: {player: {kind: program, agent: mini-swe-agent}, credit: grpo, warnings: {staleness-uncorrected: ignore}}

- name: SkyRL's search
  trainer: SkyRL
  source:
    repository: NovaSky-AI/SkyRL
    path: examples/train/search/run_search.sh
    commit: 87d1965324200dcfa73f57f1e58de86514f14172
  settings:
    trainer.algorithm:
      advantage_estimator: grpo
      use_kl_loss: true
      kl_loss_coef: 0.001
      off_policy_correction: {tis_ratio_type: token, token_tis_ratio_clip_high: 2.0}
    trainer: {train_batch_size: 512, policy_mini_batch_size: 256, max_prompt_length: 2048, placement.colocate_all: true}
    generator: {n_samples_per_prompt: 5, max_turns: 4, max_input_length: 4096}
    generator.sampling_params: {max_generate_length: 500, temperature: 1.0, top_p: 1.0}
  moved:
    generator.sampling_params.stop: ["</search>", "</answer>"]
    generator.use_conversation_multi_turn: false
  job: {credit: drgrpo, agent: {stop: ["</search>", "</answer>"]}}

- name: SkyRL's Harbor
  trainer: SkyRL
  source:
    repository: NovaSky-AI/SkyRL
    path: examples/train_integrations/harbor/run_codecontest_fully_async.sh
    commit: 87d1965324200dcfa73f57f1e58de86514f14172
  asynchronous: true
  settings:
    trainer.fully_async:
      enabled: true
      max_staleness_steps: 4
      num_parallel_generation_workers: 32
      clear_kv_cache_on_weight_sync: false
    trainer.algorithm:
      advantage_estimator: grpo
      grpo_norm_by_std: false
      policy_loss_type: rollout_is
      loss_reduction: token_mean
      use_kl_loss: false
      max_seq_len: 32768
      off_policy_correction: {sequence_mask_metric: geometric, geo_mask_low: 0.99, geo_mask_high: 1.01}
    trainer: {train_batch_size: 16, policy_mini_batch_size: 16, placement.colocate_all: false}
    generator: {n_samples_per_prompt: 8, apply_overlong_filtering: true}
  moved: {generator.merge_stepwise_output: true} # focus joins the turns of a rollout itself
  job: {player: {kind: program, agent: terminus-2}, credit: drgrpo}

- name: SkyRL-Agent's SWE
  trainer: SkyRL
  source:
    repository: NovaSky-AI/SkyRL
    path: skyrl-agent/examples/run_skyrl/run_skyrl_swe.sh
    commit: 87d1965324200dcfa73f57f1e58de86514f14172
  settings:
    trainer.algorithm:
      grpo_norm_by_std: false
      policy_loss_type: dual_clip
      eps_clip_low: 0.2
      eps_clip_high: 0.28
      loss_reduction: seq_mean_token_sum_norm
      max_seq_len: 40768
      use_kl_loss: false
    trainer: {train_batch_size: 64, policy_mini_batch_size: 64, max_prompt_length: 8000, placement.colocate_all: true}
    generator: {n_samples_per_prompt: 8, batched: true, sampling_params.max_generate_length: 32768}
  moved: {trainer.algorithm.advantage_estimator: rloo} # `loop` in SkyRL-Agent
  job: {credit: rloo, agent: {max_steps: 50}}

- name: ASearcher
  trainer: AReaL
  source:
    repository: inclusionAI/ASearcher
    path: AReaL/ASearcher/configs/asearcher_local.yaml
    commit: 813e804fc3b24b661b4f5625c77343d5daa14a03
  settings:
    async_training: true
    rollout.max_head_offpolicyness: 4
    actor: {eps_clip: 0.4, kl_ctl: 0.0, recompute_logprob: true, use_decoupled_loss: true, behav_imp_weight_cap: 5.0}
    n_trajs: 16
  job: {agent: {max_steps: 32}}
  blocked: {text: no plug-in for AReaL}

- name: tinker-cookbook's Harbor
  trainer: Tinker
  source:
    repository: thinking-machines-lab/tinker-cookbook
    path: tinker_cookbook/recipes/harbor_rl/train.py
    commit: 9dfcc3a2cf44432d621a01005073dc6d76a1e87a
  # The last two settings were read at 141019a0.
  settings:
    lora_rank: 32
    group_size: 4
    groups_per_batch: 8
    num_substeps: 1
    kl_penalty_coef: 0.0
    max_steps_off_policy: null
    temperature: 1.0
    max_tokens: 8192
  job: {agent: {max_steps: 10}, credit: drgrpo}

- name: rllm's Harbor SWE
  trainer: Tinker
  source:
    repository: rllm-org/rllm
    path: examples/harbor_swe/train_harbor.sh
    commit: 9beb6e0f676a46d38858991fd79ac5f8e0b16d4c
  # The sampling parameters were read at 40a5c090.
  settings:
    sampling: {train: {temperature: 1.0, top_p: 1.0}, val: {temperature: 0.7, top_p: 0.8}}
    model.lora_rank: 32
    training.group_size: 8
    rllm.algorithm: {adv_estimator: grpo, norm_adv_by_std_in_grpo: true}
    rllm.compact_filtering.enable: true
    rllm.async_training: {enable: true, mini_batch_size: 16, staleness_threshold: 0.5, partial_rollout: true}
  job: {player: {kind: program, agent: mini-swe-agent}, credit: grpo}

- name: TRL's Wordle
  trainer: TRL
  source:
    repository: huggingface/trl
    path: examples/grpo_wordle/grpo_wordle.py
    commit: 171320ec51fdebcd7bf205765246d85cd7cd0567
  settings:
    use_vllm: true
    num_generations: 16
    per_device_train_batch_size: 8
    gradient_accumulation_steps: 8
    max_completion_length: 4096
    max_tool_calling_iterations: 12
    mask_truncated_completions: true
    vllm_importance_sampling_mode: token_truncate
  job: {}

- name: TRL's Harbor
  trainer: AsyncGRPOTrainer
  source:
    repository: huggingface/trl
    path: examples/async_grpo_harbor/async_grpo_harbor.py
    commit: 171320ec51fdebcd7bf205765246d85cd7cd0567
  settings: {num_generations: 8, max_completion_length: 1024, max_staleness: 4, score_centering: false}
  job: {}
  blocked: {text: no plug-in for AsyncGRPOTrainer}

# With score centering

- name: verl's score centering
  trainer: verl
  source:
    repository: verl-project/verl
    path: examples/rollout_correction/run_qwen3_30b_score_centering_megatron.sh
    commit: 769b3e600203af5257caad7b7cdb4588b75e4e2e
  asynchronous: true
  settings:
    model_engine: megatron
    algorithm.rollout_correction:
      bypass_mode: true
      loss_type: reinforce
      rollout_is: token
      rollout_is_threshold: 2.0
      score_centering: true
    data: {train_batch_size: 64, max_prompt_length: 2048, max_response_length: 30720}
    +actor_rollout_ref.actor.policy_loss.rollout_correction: ${algorithm.rollout_correction}
    actor_rollout_ref.actor:
      ppo_mini_batch_size: 64
      use_dynamic_bsz: true
      policy_loss.loss_mode: bypass_mode
      loss_agg_mode: token-mean
      use_kl_loss: false
      megatron.router_replay.mode: R3
    actor_rollout_ref.rollout:
      name: vllm
      n: 8
      calculate_log_probs: true
      topk_log_probs: 128
      enable_rollout_routing_replay: true
    actor_rollout_ref.rollout.val_kwargs: {n: 16, temperature: 1.0, top_p: 0.7}
    trainer.v1: {trainer_mode: colocate_async, colocate_async.num_warmup_batches: 4, sampler.max_off_policy_threshold: null}
  moved: {algorithm: {adv_estimator: rloo, lam: 0.95}} # rloo does not read lam
  job: {credit: rloo}

- name: SkyRL's top-p replay
  trainer: SkyRL
  source:
    repository: NovaSky-AI/SkyRL
    path: examples/train/top_p_replay/run_qwen35b_top_p_replay_fsdp.sh
    commit: 87d1965324200dcfa73f57f1e58de86514f14172
  settings:
    trainer.algorithm:
      advantage_estimator: grpo
      enable_sample_support_replay: true
      enable_score_centering: true
      use_kl_loss: false
    trainer: {train_batch_size: 64, policy_mini_batch_size: 32, max_prompt_length: 512, placement.colocate_all: true}
    generator: {n_samples_per_prompt: 5, batched: true, inference_engine.enable_return_sample_support_set: true}
    generator.sampling_params: {max_generate_length: 1024, top_p: 0.95, top_k: 20}
  job: {credit: drgrpo}
