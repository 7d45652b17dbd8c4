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
    - exhaustive
    - gocritic
  settings:
    # A switch over rollout.StopReason names every reason, so that a new reason shows each place that must decide on it.
    exhaustive:
      default-signifies-exhaustive: false # a default would take a new reason unseen
      # This matches each name that does not end in StopReason. Go's regular expressions have no "not".
      ignore-types: '([^n]|[^o]n|[^s]on|[^a]son|[^e]ason|[^R]eason|[^p]Reason|[^o]pReason|[^t]opReason|[^S]topReason)$'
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
    # The files of release 0.1.0 are exempt from all but exhaustive. Any other file is checked, so a new one needs no entry.
    # After a commit that moves or removes one of them, run `.ci/generate`.
    rules:
      - linters: [errcheck, gocritic, govet, ineffassign, staticcheck, unused]
        path: "^(\
          |agent/(agent|agent_test|anchor|branch|branch_test|compact|compact_test|config|doc|env_test|player|replay)\
          |agent/(replies_test|reward|setup|template_test)\
          |bench/fake/fakeserver/(main)\
          |cmd/(doc|example_test)\
          |cmd/focus/(main)\
          |cmd/internal/cli/(bench|benchtinylm|benchtinylm_test|benchtrees|benchtrees_test|benchturns|complete)\
          |cmd/internal/cli/(complete_test|contextguide_test|docs_test|doctor|doctor_test|eval|evalplay|exactness)\
          |cmd/internal/cli/(exactness_test|inspect|inspectrun|inspecttree|keys_test|keysdoc_test|main|newenv|parse)\
          |cmd/internal/cli/(parse_test|parsecases|parsed|progress|progress_test|render|render_test|replay|run)\
          |cmd/internal/cli/(schema|serve|shown|signal_test|summary|summary_test|tail|tasks|tasks_test|verify|view)\
          |cmd/internal/cli/bench/(bodies|compare|compare_test|doc|engine|log_test|process|raw|raw_test|report)\
          |cmd/internal/cli/bench/(report_test|spread|usage|usage_other|usage_unix|wire)\
          |cmd/internal/cli/bench/trees/(compare|compare_test|doc|read)\
          |cmd/internal/cli/doctor/(considered_test|doc|doctor_test|examine|golden_test|models_test|report)\
          |cmd/internal/cli/doctor/(rows_test|stops_test|template_test)\
          |cmd/internal/cli/evaluate/(doc|evaluate_test|result|stats|text)\
          |cmd/internal/cli/serve/(admit|admit_test|backend|check|completions|completions_test|config|doc|errors)\
          |cmd/internal/cli/serve/(errors_test|fields|fuzz_test|mailbox|metrics|order|prompt|reply|run|run_test)\
          |cmd/internal/cli/serve/(serve_test|server|stream|stream_test|utility|utility_test)\
          |cmd/internal/cli/view/(access|alarms|comparepage|conversation|doc|fold|format|histogram|live|metrics)\
          |cmd/internal/cli/view/(rolloutpage|run|runpage|search|server|text|textpart|tokens|treepage|view_test)\
          |cmd/internal/cli/view/browser/(browser_test|doc|large_test|pages_test)\
          |cmd/internal/cli/view/viewtest/(viewtest)\
          |cmd/internal/e2e/jobs/(accept_test|credit_test|eval_test|folds_test|inspecttree_test|kit_test|model_test)\
          |cmd/internal/e2e/jobs/(newenv_test|playonce_test|proposal_test|python_test|pythonenv_test|rehearse_test)\
          |cmd/internal/e2e/jobs/(replay_test|resume_test|retries_test|reuse_test|run_test|search_test|server_test)\
          |cmd/internal/e2e/jobs/(tail_test|train_test|value_test|view_test|worlds_test)\
          |cmd/internal/e2e/killloop/(large|loop|main)\
          |cmd/internal/e2e/openenv/(job_test)\
          |cmd/internal/job/(branch_test|config|credit_test|damage_test|digest_test|doc|elsewhere|env_test)\
          |cmd/internal/job/(failure_test|job_test|judge_test|order_test|proposal_test|registry|replace_test)\
          |cmd/internal/job/(resume_test|reuse|stop_test|teach_test|unread_test|workspace_test)\
          |cmd/internal/job/kinds/(accept|contexts|contexts_test|credit|model|registry|reward|search)\
          |cmd/internal/job/kinds/(search_keys_test|search_kinds|value)\
          |context/(append|append_test|base|branch_test|cases_test|doc|docs_test|env_test|errors|example_test|fold)\
          |context/(foldenv|foldexact_test|foldtext|hooks_test|manager|operations|prefix|prefix_test|prefixcut_test)\
          |context/(prefixphase|prefixresume_test|reasons_test|recent|recent_test|rehearse|scenario_test|segments)\
          |context/(segments_test|summarize|summarize_test|tools|tools_test|trace_test|trigger|trigger_test)\
          |context/internal/summary/(cut|cut_test|doc|estimate|json|notes|notes_test|pi_test|prompt|record)\
          |context/internal/summary/(record_test|results|verdict|verdict_test)\
          |dataset/(admit|anchor|anchor_test|batch|broken_test|build|build_test|check|checkedge|checkspan|checktree)\
          |dataset/(crash_test|decode|decode_test|digest|doc|drawtree|drawtree_test|encode|errors|example_test)\
          |dataset/(faultfs_test|fill|fs|golden_test|groups|groups_test|index|index_test|indexfile|info|inspect)\
          |dataset/(inspect_test|kit_test|manifest|manifest_test|messages|metadata|node|noderows|pair|prefix)\
          |dataset/(property_test|query|read|refuse_test|report|resume|reward|rolloutrows|sample|schema|shard|state)\
          |dataset/(summary|tasktable|tree|treeview|turninfo|verify|verify_test|writefile|writer|writer_test)\
          |dataset/taskfile/(canonical|columns|doc|example_test|formats_test|messages|read|read_test|row|template)\
          |dataset/taskfile/(tools|write)\
          |dataset/taskfile/internal/jsontext/(write)\
          |env/(abilities|arguments|bench_test|branching|budget|budget_test|directory|doc|entries|env|episode)\
          |env/(example_test|game_test|invoke|memory|opening_test|reply_test|round|split|split_test|step|task)\
          |env/(task_test|time_test|tool|toolenv|toolenv_test|utf8|utf8_test|workspace|workspace_test)\
          |env/calculator/(calculator|calculator_test|config|doc|tools)\
          |env/countdown/(check|config|countdown|countdown_test|doc|solve)\
          |env/envtest/(branching|doc|envtest_test|family|hostile|once|play|run|sessions|sessions_test|workspaces)\
          |env/expert/(calculator|countdown|demo|doc|expert_test|family|folds|folds_test|notes|play)\
          |env/internal/arith/(arith_test|doc|expr|parse)\
          |env/mcp/(config|connection|doc|lease|mcp|mcp_test|server_test)\
          |env/nemogym/(config|doc|lease|nemogym|nemogym_test|play|response|server_test)\
          |env/notes/(config|corpus|doc|notes|notes_test|tools|words|words_test)\
          |env/openenv/(config|doc|openenv|openenv_test|probe|socket|tasks|text)\
          |env/python/(bench_test|check|choose_test|command|config|crash_test|doc|env_test|errors|fault_test|frames)\
          |env/python/(host|host_test|kept|limits|load|play|process|queue|real_test|reward|run|session|text_test)\
          |env/python/(worker_env_test|worker_reward_test|worker_test|world)\
          |env/remote/(client|config|doc|env|env_test|errors|full|leases|servers_test|session|tools)\
          |env/reply/(reply|reply_test)\
          |env/reward/(alone|choice|choice_test|command|command_test|doc|example_test|failure|http|http_test|letter)\
          |env/reward/(main_test|number|number_test|numeral|outcome|reward|text|text_test|truth|wire|worker)\
          |examples/module/(main|sums)\
          |examples/tinylm/demos/(folds|folds_test|main|main_test)\
          |examples/tinylm/rescore/(main)\
          |internal/batch/engine/(credit|credit_test|estimate|judge|logged_test|order)\
          |internal/batch/rundir/(counts|metrics|replace|rundir_test)\
          |internal/batch/shaping/(shaping)\
          |internal/batch/tally/(tally|unread|unread_test)\
          |internal/batch/trial/(actor|check|check_test|considered|games)\
          |internal/batch/unread/(unread|unread_test)\
          |internal/batch/wiring/(checks)\
          |internal/client/child/(child|child_test|doc|guard|log)\
          |internal/client/hub/(cache|doc|download|environment|errors_test|fakehub_test|folder|hub_test|model)\
          |internal/client/hub/(request)\
          |internal/client/service/(client|doc|key|key_test|number)\
          |internal/config/(config_test|decode|doc|document|errors|plain|registry|schema|short)\
          |internal/fake/(answer|apply|bench_test|chain|chain_test|check|config|doc|example_test|fake_test|fault)\
          |internal/fake/(fault_test|listen|logprobs|main|main_test|parse|reply|request|rule|rule_test|scan)\
          |internal/fake/(scan_test|script|server|server_test|stats|stream|stream_test|utility)\
          |internal/fault/suggest/(suggest)\
          |internal/resume/replies/(arrival|bench_test|damage_test|doc|frame|golden_test|header|key|load|log)\
          |internal/resume/replies/(log_test|reply|reply_test|scan|sent|sent_test|source|source_test|step|steps)\
          |internal/resume/replies/(steps_test|values|write)\
          |internal/testkit/openenvtest/(server)\
          |internal/testkit/parsecases/(case|compare|doc|fuzz_test|read)\
          |internal/testkit/slowtest/(slowtest)\
          |internal/turn/template/(template)\
          |parser/(apertus|apriel|auto|bench_test|callarray|callobject|chunk|cohere|conformance_test|deepseek_v3)\
          |parser/(deepseek_v31|detect|detect_test|dialect|doc|dsml|ernie45|example_test|fault|frame)\
          |parser/(functionary_v31|fuzz_test|gemma4|gigachat3|glm|golden_test|granite3|granite4|harmony|hermes)\
          |parser/(hermes_test|hunyuan|ids_test|internlm2|jamba|json|json_test|jsonscalar|kimi_k2|kimi_k3|leniency)\
          |parser/(leniency_test|lfm2|literal|llama3_json|llama4_pythonic|longcat|marker|marks|merged_test|minicpm3)\
          |parser/(minicpm5|minimax_m2|minimax_m3|mistral_new|mistral_old|object|olmo3|parser|phi4mini)\
          |parser/(property_test|pycall|pythonic|qwen3_xml|reasoning|registry|samples_test|schema|section|seed_oss)\
          |parser/(settings|span|step3|tagged|text|text_test|turn|typed|typed_test|unique|wrapped_test|xlam)\
          |parser/internal/parsertest/(doc|suite|vary|verdict)\
          |policy/(doc|errors|origin|policy|sampling|weights|weights_test)\
          |policy/internal/dialect/(buffer|check|numbers|reply_test|request_test|scan|vllmreply)\
          |policy/policytest/(ability|doc|folder|generate|policytest_test|run)\
          |policy/render/(adapt|bridge|chat|chat_test|chatml|chatml_test|decode|doc|draft|ending|example_test)\
          |policy/render/(export_test|families_test|folder|innerstops|limits|limits_test|load|reasoning|refuse_test)\
          |policy/render/(renderer|sample|shorten|shorten_test|source|splice|template|template_test|tojson)\
          |policy/render/(tojson_test|turns|values|warnings)\
          |policy/render/exactness/(doc|exactness_test|files|line|templates|tokenizers)\
          |policy/render/internal/jinja/(args|ast|attr|bench_test|brace|chat|compare|compile|decode|decode_test)\
          |policy/render/internal/jinja/(dict|doc|errors|eval|example_test|exec|filters|filters_html|filters_items)\
          |policy/render/internal/jinja/(filters_number|filters_order|filters_select|filters_text|formatspec|fromgo)\
          |policy/render/internal/jinja/(globals|golden_test|iter|lexer|lexnumber|lexstring|limits_test|loop|macro)\
          |policy/render/internal/jinja/(marks|methods|number|ops|parse_expr|parse_postfix|parse_tags|parser)\
          |policy/render/internal/jinja/(percent|pprint|pyunicode|repr|scope|snippets_test|spans_test|state|str)\
          |policy/render/internal/jinja/(strftime|strmethods|strmethods2|template|template_test|tests|tojson|token)\
          |policy/render/internal/jinja/(value|value_test|wrap)\
          |policy/scripted/(bytes|doc|example_test|scripted)\
          |policy/server/(bench_test|buffer_test|constant|constant_test|example_test|fake_test|generate_test)\
          |policy/server/(main_test|probe_test|retry_test|stats)\
          |policy/tinylm/(bench_test|bundled|config|doc|engine|engine_test|forward|golden_test|kernels)\
          |policy/tinylm/(kernels_amd64|kernels_arm64|kernels_noexp|kernels_notile|kernels_test|kv|load_test|math)\
          |policy/tinylm/(math_test|model|policy|policy_test|prefix|prefix_test|reference_test|request|safetensors)\
          |policy/tinylm/(sample|sample_test|worker)\
          |policy/tokenizer/(added|bench_test|bpe|build|bytelevel|class|config|cuts|decode|decoding|dfa|doc|edits)\
          |policy/tokenizer/(encode_test|example_test|finders|golden_test|heap|jsonlist|lists|load|load_test|match)\
          |policy/tokenizer/(merges|metaspace|nfc|normalize|pattern|pattern_class|pattern_parse|pattern_print)\
          |policy/tokenizer/(pattern_test|patterns|pretokenize|property_test|runeset|runetable|scan|scan_deepseek)\
          |policy/tokenizer/(scan_gpt|spans|spec|split|symbols|synthetic_test|tokenizer|unicode16|vocab|wordcache)\
          |rollout/(action|branch|completion|doc|failure|hash_test|ids|list|message|part|region|rollout_test|state)\
          |rollout/(stop|task|tokens|turn)\
          |search/(arpo|arpo_selector|arpo_test|beam|beam_rank|beam_test|bestfirst|bestfirst_backup)\
          |search/(bestfirst_selector|bestfirst_test|cost|doc|errors|expansion|group|grow_bench_test|grow_test)\
          |search/(properties_test|proposal|puct|puct_selector|puct_test|queue|refine|refine_selector|refine_test)\
          |search/(refine_value|script_test|search|search_test|size_bench_test|spotree|spotree_test|strategy|tree)\
          |search/(treegrpo|treepo|treepo_apportion|treepo_selector|treepo_test|treerl|treerl_test|uncertainty)\
          |search/(uncertainty_test|vineppo|vineppo_test|workload_test)\
          |search/credit/(bench_test|chain|combine|compressed|credit|credit_test|doc|example_test|fold|func)\
          |search/credit/(func_test|gae|grpo|grpo_test|options|overlong|overlong_test|properties_group_test)\
          |search/credit/(properties_rows_test|properties_shape_test|properties_test|properties_value_test|shrunk)\
          |search/credit/(sketch_test|spread|subgroup|td|tree|treegrpo|treerl|value|worked7_test|worked8_test)\
          |search/credit/(worked_test)\
          |search/value/(batch|client|config|doc|failure|value_test|wire)\
          )[.]go$"
