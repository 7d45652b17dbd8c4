package program

import (
	"context"
	"fmt"
	"strings"

	"focus/internal/client/child"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
)

// keptLines is how many lines of its output describe the failure of a program.
const keptLines = 20

// streams keeps the ends of the standard output and the standard error of a command.
type streams struct {
	stdout, stderr tail
	hide           func(string) string
}

// secretMasker returns the function that masks all secrets of a rollout in a text. Programs print their settings, and
// what they print goes into the dataset and to the services of rewards.
func (p *Player) secretMasker(ctx context.Context, t *execution) func(string) string {
	return func(text string) string {
		text = secret.Of(ctx).Hide(strings.ReplaceAll(text, t.session.Key(), secret.Mask))
		if p.command == nil {
			return text
		}
		return p.command.secrets.Hide(text)
	}
}

// outputOf returns the output of a program as rewards and rows get it.
func (p *Player) outputOf(ctx context.Context, t *execution, end exit) string {
	text := end.output
	if p.command == nil {
		text = endOfOutput(p.secretMasker(ctx, t)(text))
	}
	// A secret can look like an answer. With the password "1", the answer 1 is masked too, and gets the reward 0.
	lastLine := text[strings.LastIndex(strings.TrimSpace(text), "\n")+1:]
	if end.failure == "" && strings.Contains(lastLine, secret.Mask) && len(p.config.Variables) > 0 {
		p.warnOfMask(ctx, t)
	}
	return text
}

// warnOfMask warns that the answer of a program has a masked secret. That stops the job only if the task has the secret
// too, so a model that prints a real key stops nothing.
func (p *Player) warnOfMask(ctx context.Context, t *execution) {
	code := notice.SecretInOutput
	if given := string(t.task.Truth) + string(t.task.Row); p.secretMasker(ctx, t)(given) != given {
		code = notice.SecretInAnswer
	}
	p.job.warn(code, fmt.Sprintf("task %s: the program's output ends with a line that has %s. Rewards get that in the place of a secret of player.variables, "+
		"so no secret may look like an answer. Use a longer secret, or give a value that is no secret another name", t.task.ID, secret.Mask))
}

// exit describes how a command has ended, from its exit code and from what it has printed.
func (s *streams) exit(code int) exit {
	end := exit{output: s.stdout.Text(s.hide), code: code}
	if code == 0 {
		return end
	}
	end.stderr = s.stderr.Text(func(text string) string { return text }) // a mask could hide its form
	// Two pipes have no common order. The standard error comes last, because it usually says what went wrong.
	var both child.Log
	for _, text := range []string{end.output, s.stderr.Text(s.hide)} {
		if strings.TrimSpace(text) != "" {
			_, _ = fmt.Fprintln(&both, strings.TrimRight(text, "\r\n")) // a Log takes everything
		}
	}
	end.failure = withOutput(fmt.Sprint("exit code ", code), both.Last(keptLines))
	return end
}
