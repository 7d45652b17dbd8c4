package program

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/program/gateway"
	"focus/internal/sandbox"
)

func TestVariablesThatAProgramCannotGet(t *testing.T) {
	t.Setenv("JUDGE_KEY", "sk-of-the-judge")
	t.Setenv("HEADERS", "Authorization: Bearer sk-of-the-judge")
	t.Setenv("REGION", "north")
	models := map[string]gateway.NamedModel{"judge": {APIKeyEnv: "JUDGE_KEY"}, "local": {}}
	for _, c := range []struct {
		name, variable string
		terminal       *sandbox.TaskOpener
		want           string
	}{
		{"the key", "OPENAI_API_KEY", nil, "focus sets OPENAI_API_KEY"},
		{"an address", "ANTHROPIC_BASE_URL", nil, "player.models"},
		{"the task", "FOCUS_TASK", nil, "focus sets FOCUS_TASK"},
		{"the beginning of such a name", "OPENAI_API", nil, ""},
		{"a model's key on the host", "JUDGE_KEY", nil, ""},
		{"a model's key in the sandbox", "JUDGE_KEY", &sandbox.TaskOpener{}, "has the key of the model judge"},
		{"that key within another variable", "HEADERS", &sandbox.TaskOpener{}, "has the key of the model judge"},
		{"another variable in the sandbox", "REGION", &sandbox.TaskOpener{}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := checkVariables(Config{Variables: []string{c.variable}, Rules: gateway.Rules{Models: models}}, c.terminal)
			if c.want == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, c.want)
			require.NotContains(t, err.Error(), "sk-of")
		})
	}
}

func TestEachVariableThatFocusSetsIsRefusedOrKeepsTheValueOfTheUser(t *testing.T) {
	r := newRig(t, Config{}, Job{})
	play := &execution{session: r.job.Gateway.Open(t.Context(), r.Model, expansion("a", ""))}
	for agent, preset := range presets {
		t.Run(agent, func(t *testing.T) {
			valuesWith := func(env ...string) map[string]string {
				r.command = &command{program: []string{"agent"}, preset: preset, env: env}
				l, err := r.launch(play, "http://127.0.0.1:1", "/home", "go", nil)
				require.NoError(t, err)
				values := map[string]string{}
				for _, variable := range l.Env {
					name, value, _ := strings.Cut(variable, "=")
					values[name] = value
				}
				return values
			}
			for name := range valuesWith() {
				refused := checkVariables(Config{Agent: agent, Variables: []string{name}}, nil) != nil
				require.Equal(t, valuesWith(name + "=mine")[name] != "mine", refused, name)
			}
		})
	}
}

func TestAProgramThatAsksOnlyOtherModelsHasNoReward(t *testing.T) {
	r := newRig(t, Config{Rules: gateway.Rules{Models: map[string]gateway.NamedModel{"judge": {Kind: "policy", Train: new(false)}}}}, Job{})
	go func() {
		arguments, err := r.job.Rollouts.Take(t.Context())
		assert.NoError(t, err)
		body := strings.NewReader(`{"model": "judge", "messages": [{"role": "user", "content": "go"}]}`)
		request, _ := http.NewRequest(http.MethodPost, fmt.Sprint(arguments["base_url"], "/chat/completions"), body)
		request.Header.Set("X-Api-Key", fmt.Sprint(arguments["api_key"]))
		if answer, err := http.DefaultClient.Do(request); assert.NoError(t, err) {
			assert.NoError(t, answer.Body.Close())
		}
		assert.NoError(t, r.job.Rollouts.End(Ending{ID: fmt.Sprint(arguments["id"]), Reward: new(1.0)}))
	}()
	s, err := r.end(t.Context(), expansion("a", ""))
	require.ErrorContains(t, err, "asked only judge of player.models")
	require.Nil(t, outcomeOf(s))
}
