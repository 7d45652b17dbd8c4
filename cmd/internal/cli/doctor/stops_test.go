package doctor_test

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/doctor"
	"focus/policy/render"
)

// A wrong eos_token_id ends replies too early, or never. The report has a warning.
func TestWrongStopIDs(t *testing.T) {
	template := strings.ReplaceAll(unusual, "%OPEN%", "")
	for name, c := range map[string]struct{ config, verdict, warning string }{
		"a line break":           {`{"eos_token_id": 10}`, "does not play", `the stop token 10 is the ordinary text "\n"`},
		"outside the vocabulary": {`{"eos_token_id": 999999}`, "plays", "the stop token 999999 does not exist"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := folder(t, template)
			dir["generation_config.json"] = &fstest.MapFile{Data: []byte(c.config)}
			r, err := doctor.Examine(t.Context(), dir, doctor.Options{})
			require.NoError(t, err)
			require.Equal(t, c.verdict, r.Verdict(), r.FirstProblem())
			require.Len(t, r.Warnings, 1)
			require.Contains(t, r.Warnings[0], c.warning)

			chat, err := render.LoadFS(dir, render.Options{})
			require.NoError(t, err)
			require.Equal(t, r.Warnings, chat.Abilities().Warnings, "a job shows them too")
		})
	}
}
