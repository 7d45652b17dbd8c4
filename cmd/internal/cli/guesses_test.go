package cli

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/cmd/internal/job/kinds"
)

func TestEachAdvisedKeyExists(t *testing.T) {
	keys := map[string]string{}
	assignments("", schemaOf(kinds.Builtin()), keys)
	var all strings.Builder
	for key := range keys {
		all.WriteString("\n" + key)
	}
	for _, c := range job.Counterparts {
		// The keys below chat_template_kwargs are those of the model.
		if key := strings.TrimSuffix(c.Key, ".enable_thinking"); key != "" {
			assert.True(t, strings.Contains(all.String(), "\n"+key+"=") || strings.Contains(all.String(), "\n"+key+"."), key)
		}
	}
}

func TestGuessesThatOnlyAFileCanHold(t *testing.T) {
	for _, c := range []struct{ name, job, want string }{
		{"a key with dots", "{env: calculator, policy: tinylm, search.size: 4}", "only --set takes dots, so write search: {size: …}"},
		{"a dataset by its name", "{tasks: someone/gsm8k, reward: exact, policy: tinylm}", "`tasks: {path: \"hf://datasets/someone/gsm8k\"}`"},
	} {
		t.Run(c.name, func(t *testing.T) {
			code, _, errs := focus(t, "tasks", jobFile(t, c.job))
			require.Equal(t, ExitRefused, code)
			require.Contains(t, errs, c.want)
		})
	}
}
