package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

func TestDoctor(t *testing.T) {
	slowtest.Mark(t)
	for name, c := range map[string]struct {
		args []string
		code int
		want string
	}{
		"the default":                  {nil, ExitDone, "verdict     works\n"},
		"auto is the default":          {[]string{"--parser", "auto"}, ExitDone, "verdict     works\n"},
		"the parser that fits":         {[]string{"--parser", "hermes"}, ExitDone, "verdict     works\n"},
		"another parser that fits":     {[]string{"--parser", "granite4"}, ExitDone, "needs\n  parser: {kind: granite4}\n"},
		"a parser that does not fit":   {[]string{"--parser", "glm"}, ExitProblems, "verdict     does not work\n"},
		"no parser of that name":       {[]string{"--parser", "hermez"}, ExitRefused, `did you mean "hermes"?`},
		"a setting that was asked for": {[]string{"--tools", "text"}, ExitDone, "needs\n  policy:\n    tools: text\n"},
	} {
		t.Run(name, func(t *testing.T) {
			code, out, errs := focus(t, append([]string{"doctor", modelDir}, c.args...)...)
			require.Equal(t, c.code, code, out+errs)
			require.Contains(t, out+errs, c.want)
		})
	}
}
