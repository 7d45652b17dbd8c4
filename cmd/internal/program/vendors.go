package program

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
)

// The presets of this file switch off telemetry, updates and tools that need the network. The prompt goes to the
// standard input, where it can have any length and cannot be taken for a flag. They are tested with Claude Code
// 2.1.358, Codex 0.177.3, OpenCode 1.19.5 and pi 1.10.0.

// requestTimeoutMS is a program's time limit for one request, in milliseconds. It is a day, because the gateway holds a
// request during an outage or an update of the weights.
const requestTimeoutMS = 24 * 60 * 60 * 1000

var claudeCode = preset{
	Program: "claude", Install: "npm install -g @anthropic-ai/claude-code",
	Launch: func(s launchSettings) launch {
		env := []string{
			"ANTHROPIC_MODEL=" + s.Model, "API_TIMEOUT_MS=" + strconv.Itoa(requestTimeoutMS),
			"CLAUDE_CODE_MAX_OUTPUT_TOKENS=" + strconv.Itoa(s.MaxTokens),
			"CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC=1", "DISABLE_TELEMETRY=1", "DISABLE_ERROR_REPORTING=1", "DISABLE_AUTOUPDATER=1",
			"CLAUDE_CODE_ATTRIBUTION_HEADER=0",
			"CLAUDE_CODE_TMPDIR=" + s.Home, // its own files stay apart from the task's
			"ENABLE_TOOL_SEARCH=false",     // deferred tools need Anthropic's server
			"IS_SANDBOX=1",                 // or root may not bypass permissions
		}
		if s.Window > 0 {
			env = append(env, "CLAUDE_CODE_MAX_CONTEXT_TOKENS="+strconv.Itoa(s.Window))
		}
		return launch{
			Args: []string{"--print", "--disallowedTools=WebFetch,WebSearch", "--permission-mode=bypassPermissions"},
			Env:  env, Input: s.Prompt,
		}
	},
}

var codex = preset{
	Program: "codex", Install: "npm install -g @openai/codex",
	Launch: func(s launchSettings) launch {
		config := ""
		if s.Window > 0 {
			// Codex gives up on a prompt that is too long, so it must compact while a reply still fits.
			config = fmt.Sprintf("model_context_window = %d\nmodel_auto_compact_token_limit = %d\n",
				s.Window, max(s.Window*9/10-s.MaxTokens, s.Window*2/3))
		}
		// Codex ignores OPENAI_BASE_URL. A JSON string is also a TOML string.
		config += fmt.Sprintf(`model = %s
model_provider = "focus"
web_search = "disabled"
check_for_update_on_startup = false
analytics.enabled = false
feedback.enabled = false
otel.metrics_exporter = "none"
features.plugins = false

[model_providers.focus]
name = "focus"
base_url = %s
env_key = "OPENAI_API_KEY"
wire_api = "responses"
`, jsonText(s.Model), jsonText(s.URL+"/v1"))
		return launch{
			Args:  []string{"exec", "--skip-git-repo-check", "--dangerously-bypass-approvals-and-sandbox"},
			Files: map[string]string{".codex/config.toml": config}, Input: s.Prompt,
		}
	},
}

var opencode = preset{
	Program: "opencode", Install: "npm install -g opencode-ai",
	Launch: func(s launchSettings) launch {
		config := fmt.Sprintf(`{"model": "focus/policy", "autoupdate": false, "share": "disabled", "snapshot": false,
"permission": {"*": "allow", "webfetch": "deny", "websearch": "deny"},
"provider": {"focus": {"npm": "@ai-sdk/openai-compatible", "options": {"baseURL": %s, "apiKey": "{env:OPENAI_API_KEY}", "timeout": false},
"models": {"policy": {"limit": {"context": %d, "output": %d}, "modalities": {"input": %s, "output": ["text"]}}}}}}`,
			jsonText(s.URL+"/v1"), s.Window, s.MaxTokens, s.inputs())
		return launch{
			// Without a title, OpenCode would ask the policy for one.
			Args: []string{"run", "--title=task"},
			Env: []string{
				"OPENCODE_CONFIG_CONTENT=" + config, "OPENCODE_DISABLE_AUTOUPDATE=1", "OPENCODE_DISABLE_MODELS_FETCH=1",
				"OPENCODE_DISABLE_LSP_DOWNLOAD=1", "OPENCODE_DISABLE_DEFAULT_PLUGINS=1", "OPENCODE_DISABLE_SHARE=1", "npm_config_offline=true",
			},
			Input: s.Prompt,
		}
	},
}

var pi = preset{
	Program: "pi", Install: "npm install -g @earendil-works/pi-coding-agent",
	Launch: func(s launchSettings) launch {
		window := cmp.Or(s.Window, 128000) // pi's own default
		// With pi's fixed numbers, a small window would be compacted at each turn.
		settings := fmt.Sprintf(`{"compaction": {"reserveTokens": %d, "keepRecentTokens": %d}}`, min(16384, window/4), min(20000, window/4))
		models := fmt.Sprintf(`{"providers": {"focus": {"baseUrl": %s, "api": "openai-completions", "apiKey": "$OPENAI_API_KEY",
"models": [{"id": "policy", "contextWindow": %d, "maxTokens": %d, "input": %s}]}}}`, jsonText(s.URL+"/v1"), window, s.MaxTokens, s.inputs())
		return launch{
			Args:  []string{"--print", "--provider", "focus", "--model", "policy"},
			Env:   []string{"PI_OFFLINE=1", "PI_TELEMETRY=0"},
			Files: map[string]string{".pi/agent/models.json": models, ".pi/agent/settings.json": settings}, Input: s.Prompt,
		}
	},
}

func jsonText(s string) []byte {
	text, _ := json.Marshal(s) // a string always has a JSON form
	return text
}
