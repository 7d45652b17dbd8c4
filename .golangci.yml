# The settings of golangci-lint, for all modules of this repository. `.ci/run lint` uses them too.
version: "2"

run:
  allow-serial-runners: true

issues:
  max-issues-per-linter: 0
  max-same-issues: 0

linters:
  default: standard
  enable:
    - gocritic
  settings:
    gocritic:
      disable-all: true
      enabled-checks:
        - initClause
        - ruleguard
      settings:
        ruleguard:
          rules: ${base-path}/.ci/lint/rules.go
          failOn: all # otherwise, rules that do not load are skipped
  exclusions:
    # The files of release 0.1.0 are exempt. Any other file is checked, so a new one needs no entry.
    # After a commit that moves or removes one of them, run `.ci/generate`.
    paths:
      - ^agent/(agent|agent_test|anchor|apply|branch|branch_test|compact|compact_test|config|doc|env_test)\.go$
      - ^agent/(player|replay|replies_test|reward|setup|template_test)\.go$
      - ^bench/(bodies|compare|compare_test|doc|engine|log_test|process|raw|raw_test|report|report_test|spread)\.go$
      - ^bench/(usage|usage_other|usage_unix|wire)\.go$
      - ^bench/fake/(answer|apply|bench_test|chain|chain_test|check|config|doc|example_test|fake_test|fault)\.go$
      - ^bench/fake/(fault_test|listen|logprobs|main|main_test|parse|reply|request|rule|rule_test|scan)\.go$
      - ^bench/fake/(scan_test|script|server|server_test|stats|stream|stream_test|utility)\.go$
      - ^bench/fake/fakeserver/(main)\.go$
      - ^bench/trees/(compare|compare_test|doc|read)\.go$
      - ^cmd/(doc|example_test)\.go$
      - ^cmd/focus/(main)\.go$
      - ^cmd/internal/cli/(bench|benchtinylm|benchtinylm_test|benchtrees|benchtrees_test|benchturns|complete)\.go$
      - ^cmd/internal/cli/(complete_test|contextguide_test|docs_test|doctor|doctor_test|eval|evalplay|exactness)\.go$
      - ^cmd/internal/cli/(exactness_test|inspect|inspectrun|inspecttree|keys_test|keysdoc_test|main|newenv)\.go$
      - ^cmd/internal/cli/(parse|parse_test|parsecases|parsed|progress|progress_test|render|render_test|replay)\.go$
      - ^cmd/internal/cli/(run|schema|serve|shown|signal_test|summary|summary_test|tail|tasks|tasks_test|verify)\.go$
      - ^cmd/internal/cli/(view)\.go$
      - ^cmd/internal/cli/doctor/(considered_test|doc|doctor_test|examine|golden_test|models_test|report)\.go$
      - ^cmd/internal/cli/doctor/(rows_test|stops_test|template_test)\.go$
      - ^cmd/internal/cli/evaluate/(doc|evaluate_test|result|stats|text)\.go$
      - ^cmd/internal/cli/serve/(admit|admit_test|backend|check|completions|completions_test|config|doc|errors)\.go$
      - ^cmd/internal/cli/serve/(errors_test|fields|fuzz_test|mailbox|metrics|order|prompt|reply|run|run_test)\.go$
      - ^cmd/internal/cli/serve/(serve_test|server|stream|stream_test|utility|utility_test)\.go$
      - ^cmd/internal/cli/view/(access|alarms|comparepage|conversation|doc|fold|format|histogram|live|metrics)\.go$
      - ^cmd/internal/cli/view/(rolloutpage|run|runpage|search|server|text|textpart|tokens|treepage|view_test)\.go$
      - ^cmd/internal/cli/view/browser/(browser_test|doc|large_test|pages_test)\.go$
      - ^cmd/internal/cli/view/viewtest/(viewtest)\.go$
      - ^cmd/internal/e2e/jobs/(accept_test|credit_test|eval_test|folds_test|inspecttree_test|kit_test)\.go$
      - ^cmd/internal/e2e/jobs/(model_test|newenv_test|playonce_test|proposal_test|python_test|pythonenv_test)\.go$
      - ^cmd/internal/e2e/jobs/(rehearse_test|replay_test|resume_test|retries_test|reuse_test|run_test)\.go$
      - ^cmd/internal/e2e/jobs/(search_test|server_test|tail_test|train_test|value_test|view_test|worlds_test)\.go$
      - ^cmd/internal/e2e/killloop/(large|loop|main)\.go$
      - ^cmd/internal/e2e/openenv/(job_test)\.go$
      - ^cmd/internal/engine/(credit|credit_test|estimate|judge|logged_test|order)\.go$
      - ^cmd/internal/engine/shaping/(shaping)\.go$
      - ^cmd/internal/engine/tally/(tally|unread|unread_test)\.go$
      - ^cmd/internal/engine/unread/(unread|unread_test)\.go$
      - ^cmd/internal/job/(branch|branch_test|config|credit_test|damage_test|digest_test|doc|elsewhere|env_test)\.go$
      - ^cmd/internal/job/(failure_test|job_test|judge_test|order_test|proposal_test|registry|replace_test)\.go$
      - ^cmd/internal/job/(resume_test|reuse|stop_test|teach_test|unread_test|workspace_test)\.go$
      - ^cmd/internal/job/kinds/(accept|contexts|contexts_test|credit|model|registry|reward|search)\.go$
      - ^cmd/internal/job/kinds/(search_keys_test|search_kinds|value)\.go$
      - ^cmd/internal/job/rundir/(counts|metrics|replace|rundir_test)\.go$
      - ^cmd/internal/job/trial/(actor|check|check_test|considered|games)\.go$
      - ^context/(append|append_test|base|branch_test|cases_test|doc|docs_test|env_test|errors|example_test)\.go$
      - ^context/(fold|foldenv|foldexact_test|foldtext|hooks_test|manager|operations|prefix|prefix_test)\.go$
      - ^context/(prefixcut_test|prefixphase|prefixresume_test|reasons_test|recent|recent_test|rehearse)\.go$
      - ^context/(scenario_test|segments|segments_test|summarize|summarize_test|tools|tools_test|trace_test)\.go$
      - ^context/(trigger|trigger_test)\.go$
      - ^context/internal/summary/(cut|cut_test|doc|estimate|json|notes|notes_test|pi_test|prompt|record)\.go$
      - ^context/internal/summary/(record_test|results|verdict|verdict_test)\.go$
      - ^dataset/(admit|anchor|anchor_test|batch|broken_test|build|build_test|check|checkedge|checkspan)\.go$
      - ^dataset/(checktree|crash_test|decode|decode_test|digest|doc|drawtree|drawtree_test|encode|errors)\.go$
      - ^dataset/(example_test|faultfs_test|fill|fs|golden_test|groups|groups_test|index|index_test|indexfile)\.go$
      - ^dataset/(info|inspect|inspect_test|kit_test|manifest|manifest_test|messages|metadata|node|noderows)\.go$
      - ^dataset/(pair|prefix|property_test|query|read|refuse_test|report|resume|reward|rolloutrows|sample)\.go$
      - ^dataset/(schema|shard|state|summary|tasktable|tree|treeview|turninfo|verify|verify_test|writefile)\.go$
      - ^dataset/(writer|writer_test)\.go$
      - ^dataset/taskfile/(canonical|columns|doc|example_test|formats_test|messages|read|read_test|row|template)\.go$
      - ^dataset/taskfile/(tools|write)\.go$
      - ^dataset/taskfile/internal/jsontext/(write)\.go$
      - ^env/(abilities|arguments|bench_test|branching|budget|budget_test|directory|doc|entries|env|episode)\.go$
      - ^env/(example_test|game_test|invoke|memory|opening_test|reply_test|round|split|split_test|step|task)\.go$
      - ^env/(task_test|time_test|tool|toolenv|toolenv_test|utf8|utf8_test|workspace|workspace_test)\.go$
      - ^env/arith/(arith_test|doc|expr|parse)\.go$
      - ^env/calculator/(calculator|calculator_test|config|doc|tools)\.go$
      - ^env/countdown/(check|config|countdown|countdown_test|doc|solve)\.go$
      - ^env/envtest/(branching|doc|envtest_test|family|hostile|once|play|run|sessions|sessions_test|workspaces)\.go$
      - ^env/expert/(calculator|countdown|demo|doc|expert_test|family|folds|folds_test|notes|play)\.go$
      - ^env/mcp/(config|connection|doc|lease|mcp|mcp_test|server_test)\.go$
      - ^env/nemogym/(config|doc|lease|nemogym|nemogym_test|play|response|server_test)\.go$
      - ^env/notes/(config|corpus|doc|notes|notes_test|tools|words|words_test)\.go$
      - ^env/openenv/(config|doc|openenv|openenv_test|probe|socket|tasks|text)\.go$
      - ^env/python/(bench_test|check|choose_test|command|config|crash_test|doc|env_test|errors|fault_test)\.go$
      - ^env/python/(frames|host|host_test|kept|limits|load|play|process|queue|real_test|reward|run|session)\.go$
      - ^env/python/(text_test|worker_env_test|worker_reward_test|worker_test|world)\.go$
      - ^env/remote/(client|config|doc|env|env_test|errors|full|leases|servers_test|session|tools)\.go$
      - ^env/reply/(reply|reply_test)\.go$
      - ^env/reward/(alone|choice|choice_test|command|command_test|doc|example_test|failure|http|http_test)\.go$
      - ^env/reward/(letter|main_test|number|number_test|numeral|outcome|reward|text|text_test|truth|wire)\.go$
      - ^env/reward/(worker)\.go$
      - ^examples/module/(main|sums)\.go$
      - ^examples/tinylm/demos/(folds|folds_test|main|main_test)\.go$
      - ^examples/tinylm/rescore/(main)\.go$
      - ^internal/client/child/(child|child_test|doc|guard|log)\.go$
      - ^internal/client/hub/(cache|doc|download|environment|errors_test|fakehub_test|folder|hub_test|model)\.go$
      - ^internal/client/hub/(request)\.go$
      - ^internal/client/service/(client|doc|key|key_test|number)\.go$
      - ^internal/config/(config_test|decode|doc|document|errors|plain|registry|schema|short)\.go$
      - ^internal/fault/suggest/(suggest)\.go$
      - ^internal/resume/replies/(arrival|bench_test|damage_test|doc|frame|golden_test|header|key|load|log)\.go$
      - ^internal/resume/replies/(log_test|reply|reply_test|scan|sent|sent_test|source|source_test|step|steps)\.go$
      - ^internal/resume/replies/(steps_test|values|write)\.go$
      - ^internal/testkit/openenvtest/(server)\.go$
      - ^internal/testkit/parsecases/(case|compare|doc|fuzz_test|read)\.go$
      - ^internal/testkit/slowtest/(slowtest)\.go$
      - ^internal/turn/template/(template)\.go$
      - ^parser/(apertus|apriel|auto|bench_test|callarray|callobject|chunk|cohere|conformance_test|deepseek_v3)\.go$
      - ^parser/(deepseek_v31|detect|detect_test|dialect|doc|dsml|ernie45|example_test|fault|frame)\.go$
      - ^parser/(functionary_v31|fuzz_test|gemma4|gigachat3|glm|golden_test|granite3|granite4|harmony|hermes)\.go$
      - ^parser/(hermes_test|hunyuan|ids_test|internlm2|jamba|json|json_test|jsonscalar|kimi_k2|kimi_k3)\.go$
      - ^parser/(leniency|leniency_test|lfm2|literal|llama3_json|llama4_pythonic|longcat|marker|marks)\.go$
      - ^parser/(merged_test|minicpm3|minicpm5|minimax_m2|minimax_m3|mistral_new|mistral_old|object|olmo3)\.go$
      - ^parser/(parser|phi4mini|property_test|pycall|pythonic|qwen3_xml|reasoning|registry|samples_test|schema)\.go$
      - ^parser/(section|seed_oss|settings|span|step3|tagged|text|text_test|turn|typed|typed_test|unique)\.go$
      - ^parser/(wrapped_test|xlam)\.go$
      - ^parser/parsertest/(doc|suite|vary|verdict)\.go$
      - ^policy/(doc|errors|origin|policy|sampling|weights|weights_test)\.go$
      - ^policy/internal/dialect/(buffer|check|numbers|reply_test|request_test|scan|vllmreply)\.go$
      - ^policy/policytest/(ability|doc|folder|generate|policytest_test|run)\.go$
      - ^policy/render/(adapt|bridge|chat|chat_test|chatml|chatml_test|decode|doc|draft|ending|example_test)\.go$
      - ^policy/render/(export_test|families_test|folder|innerstops|limits|limits_test|load|reasoning)\.go$
      - ^policy/render/(refuse_test|renderer|sample|served|served_http|served_llama|served_llama_test)\.go$
      - ^policy/render/(served_test|served_vllm|served_wire|shorten|shorten_test|source|splice|template)\.go$
      - ^policy/render/(template_test|tojson|tojson_test|turns|values|warnings)\.go$
      - ^policy/render/exactness/(doc|exactness_test|files|line|templates|tokenizers)\.go$
      - ^policy/render/jinja/(args|ast|attr|bench_test|brace|chat|compare|compile|decode|decode_test|dict|doc)\.go$
      - ^policy/render/jinja/(errors|eval|example_test|exec|filters|filters_html|filters_items|filters_number)\.go$
      - ^policy/render/jinja/(filters_order|filters_select|filters_text|formatspec|fromgo|globals|golden_test)\.go$
      - ^policy/render/jinja/(iter|lexer|lexnumber|lexstring|limits_test|loop|macro|marks|methods|number|ops)\.go$
      - ^policy/render/jinja/(parse_expr|parse_postfix|parse_tags|parser|percent|pprint|pyunicode|repr|scope)\.go$
      - ^policy/render/jinja/(snippets_test|spans_test|state|str|strftime|strmethods|strmethods2|template)\.go$
      - ^policy/render/jinja/(template_test|tests|tojson|token|value|value_test|wrap)\.go$
      - ^policy/scripted/(bytes|doc|example_test|scripted)\.go$
      - ^policy/server/(bench_test|buffer_test|constant|constant_test|example_test|fake_test|generate_test)\.go$
      - ^policy/server/(main_test|probe_test|retry_test|stats)\.go$
      - ^policy/tinylm/(bench_test|bundled|config|doc|engine|engine_test|forward|golden_test|kernels)\.go$
      - ^policy/tinylm/(kernels_amd64|kernels_arm64|kernels_noexp|kernels_notile|kernels_test|kv|load_test|math)\.go$
      - ^policy/tinylm/(math_test|model|policy|policy_test|prefix|prefix_test|reference_test|request)\.go$
      - ^policy/tinylm/(safetensors|sample|sample_test|worker)\.go$
      - ^policy/tokenizer/(added|bench_test|bpe|build|bytelevel|cachedecode|cachefile|class|config|cuts|decode)\.go$
      - ^policy/tokenizer/(decoding|dfa|doc|edits|encode_test|example_test|finders|golden_test|heap|jsonlist)\.go$
      - ^policy/tokenizer/(lists|load|load_test|match|merges|metaspace|nfc|normalize|pattern|pattern_class)\.go$
      - ^policy/tokenizer/(pattern_parse|pattern_print|pattern_test|patterns|pretokenize|property_test|runeset)\.go$
      - ^policy/tokenizer/(runetable|scan|scan_deepseek|scan_gpt|spans|spec|split|symbols|synthetic_test)\.go$
      - ^policy/tokenizer/(tiktoken|tiktoken_test|tokenizer|unicode16|vocab|wordcache)\.go$
      - ^policy/vllm/(capabilities|config|config_test|doc|example_test|live_test|policy)\.go$
      - ^rollout/(action|branch|completion|doc|failure|hash_test|ids|list|message|part|region|rollout_test)\.go$
      - ^rollout/(state|stop|task|tokens|turn)\.go$
      - ^search/(arpo|arpo_selector|arpo_test|beam|beam_rank|beam_test|bestfirst|bestfirst_backup)\.go$
      - ^search/(bestfirst_selector|bestfirst_test|cost|doc|errors|expansion|group|grow_bench_test|grow_test)\.go$
      - ^search/(properties_test|proposal|puct|puct_selector|puct_test|queue|refine|refine_selector|refine_test)\.go$
      - ^search/(refine_value|script_test|search|search_test|size_bench_test|spotree|spotree_test|strategy|tree)\.go$
      - ^search/(treegrpo|treepo|treepo_apportion|treepo_selector|treepo_test|treerl|treerl_test|uncertainty)\.go$
      - ^search/(uncertainty_test|vineppo|vineppo_test|workload_test)\.go$
      - ^search/credit/(bench_test|chain|combine|compressed|credit|credit_test|doc|example_test|fold|func)\.go$
      - ^search/credit/(func_test|gae|grpo|grpo_test|options|overlong|overlong_test|properties_group_test)\.go$
      - ^search/credit/(properties_rows_test|properties_shape_test|properties_test|properties_value_test|shrunk)\.go$
      - ^search/credit/(sketch_test|spread|subgroup|td|tree|treegrpo|treerl|value|worked7_test|worked8_test)\.go$
      - ^search/credit/(worked_test)\.go$
      - ^search/value/(batch|client|config|doc|failure|value_test|wire)\.go$
