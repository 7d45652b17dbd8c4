package cli

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"focus/cmd/internal/job"
	"focus/dataset"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	"focus/internal/text/figures"
	"focus/internal/turn/content"
	"focus/rollout"
)

func replayCommand(r *job.Registry) *cobra.Command {
	var set []string
	c := &cobra.Command{
		Use:   "replay RUN ROLLOUT",
		Short: "Replay a trajectory from its recorded replies and show each turn",
		Long: `Replay runs a rollout again with the replies that the model gave in the run, and prints each
prompt, each reply and what the environment answers. The model is not needed, but the environment
and the rewards run again. Use it to find out why a rollout went wrong, and for bug reports.

ROLLOUT is the id of a rollout, or its first characters. The command focus inspect RUN lists some.`,
		Example: "  focus replay runs/quickstart 3fa1",
		Args:    exactly(2, "the folder of a run and a rollout id"),
		RunE: func(c *cobra.Command, args []string) error {
			run, err := dataset.Read(args[0])
			if err != nil {
				return refused(err)
			}
			rows, err := run.Rollout(args[1])
			if err != nil {
				return refused(err)
			}
			plan, err := job.PlanReplay(r, args[0], set...)
			if err != nil {
				return refused(err)
			}
			ShowWarnings(c.ErrOrStderr(), plan.Warnings)
			if len(set) == 0 && bytes.Contains(plan.JSON, []byte(secret.Mask)) {
				plan.Warnings.Warn(notice.SecretMasked, "the run does not have the secrets of its job; if the environment or a reward needs one, give it with --set")
			}
			live, err := plan.Open(c.Context())
			if err != nil {
				return refused(err)
			}
			end, err := live.Replay(c.Context(), rows[0])
			if err == nil {
				text := func(ids []rollout.TokenID) string { t, _ := live.Model.Can.Decode(ids); return t }
				err = writeReplay(c.OutOrStdout(), end, text)
			}
			if cerr := live.Close(); err == nil {
				err = cerr
			}
			if err != nil {
				return &exit{ExitBroke, err}
			}
			return nil
		},
	}
	c.Flags().StringArrayVar(&set, "set", nil, "override a key of the job, `a.b=value`, such as a secret that the run does not have")
	return c
}

// writeReplay prints the turns of a rollout. text decodes ids.
func writeReplay(w io.Writer, end rollout.State, text func([]rollout.TokenID) string) error {
	var b strings.Builder
	block := func(s string) {
		for line := range strings.SplitSeq(strings.TrimSuffix(s, "\n"), "\n") {
			fmt.Fprintf(&b, "  | %s\n", safe(line))
		}
	}
	n, before := 0, rollout.Tokens{}
	for t := range end.Turns() {
		n++
		fmt.Fprintf(&b, "turn %d, %s: a prompt of %d tokens", n, t.Tag, t.PrefixLen)
		prompt, known := t.Context.Truncate(t.PrefixLen), 0
		if before.Len() > 0 && prompt.HasPrefix(before) {
			known = before.Len()
			fmt.Fprintf(&b, "; the first %d are those of turn %d", known, n-1)
		}
		before = t.Context
		b.WriteString("\n")
		block(promptText(prompt, known, text))
		fmt.Fprintf(&b, "reply: %s, finish %s, seed %d\n", counted(t.Context.Len()-t.PrefixLen, "token"), t.Finish, t.Sampling.Seed)
		block(text(t.Context.From(t.PrefixLen)))
		if t.Transition == nil {
			continue
		}
		answerer := "environment"
		if t.Transition.ByManager {
			if t.LeavesReplyOpen() {
				b.WriteString("a segment: the reply has not ended\n")
				continue
			}
			answerer = "context manager"
		}
		fmt.Fprintf(&b, "%s: %s", answerer, counted(t.Transition.ToolCalls, "tool call"))
		if r := t.Transition.Reward; r != nil {
			fmt.Fprintf(&b, ", reward %s", figures.Exact(*r))
		}
		if f := t.Transition.Failure; f != nil {
			fmt.Fprintf(&b, ", %s", safe(f.Error()))
		}
		b.WriteString("\n")
		for _, m := range t.Transition.Observations {
			fmt.Fprintf(&b, "  %s:\n", m.Role)
			block(content.Comparable(m))
		}
	}
	fmt.Fprintf(&b, "end: %s", end.Reason())
	if r, ok := end.Reward(); ok {
		fmt.Fprintf(&b, ", reward %s", figures.Exact(r))
	}
	if end.Failure != nil {
		fmt.Fprintf(&b, ", %s", safe(end.Failure.Error()))
	}
	b.WriteString("\n")
	_, err := io.WriteString(w, b.String())
	return err
}

// promptText decodes a prompt from a position, with the hash of each picture in the place of its ids.
func promptText(prompt rollout.Tokens, from int, text func([]rollout.TokenID) string) string {
	var m rollout.Message
	for _, span := range prompt.Pictures(from) {
		m.Content += text(prompt.Truncate(span.Start).From(from))
		m = m.WithPicture(span.Picture)
		from = span.End
	}
	m.Content += text(prompt.From(from))
	return content.Comparable(m)
}
