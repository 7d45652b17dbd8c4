package program

import (
	"context"
	"fmt"
	"strings"

	"focus/internal/child"
	"focus/internal/programout"
	"focus/internal/secret"
)

// keptLines is how many lines of its output describe the failure of a program.
const keptLines = 20

// streams keeps the ends of the standard output and the standard error of a command.
type streams struct {
	stdout, stderr programout.Tail
	hide           func(string) string
}

// hider returns the function that masks all secrets of a rollout. Programs print their settings, and what they
// print goes into rows and to the services of rewards.
func (p *Player) hider(ctx context.Context, t *execution) func(string) string {
	return func(text string) string {
		text = secret.Of(ctx).Hide(strings.ReplaceAll(text, t.session.Key(), secret.Mask))
		if p.command == nil {
			return text
		}
		return p.command.secrets.Hide(text)
	}
}

// exit returns the end of a command with this exit code.
func (s *streams) exit(code int) exit {
	end := exit{output: s.stdout.Text(s.hide), code: code}
	if code == 0 {
		return end
	}
	end.stderr = s.stderr.Text(s.hide)
	// Two pipes have no common order. The standard error comes last, because it usually says what went wrong.
	var both child.Log
	for _, text := range []string{end.output, end.stderr} {
		if strings.TrimSpace(text) != "" {
			_, _ = fmt.Fprintln(&both, strings.TrimRight(text, "\r\n")) // a Log takes everything
		}
	}
	end.failure = withOutput(fmt.Sprint("exit code ", code), both.Last(keptLines))
	return end
}
