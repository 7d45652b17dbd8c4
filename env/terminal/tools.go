package terminal

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"strings"
	"time"

	"focus/env"
	"focus/internal/resume/outside"
	"focus/internal/sandbox"
	"focus/rollout"
)

// shellRules tells the model where its shell differs from a terminal.
const shellRules = "The folder, variables and running jobs stay for the next command; traps, set -e, ulimit and open files do not. " +
	"After exit or a time limit, end a job by its process id. It has no input, and " + noNetwork + "."

const noNetwork = "no network"

// withNetwork replaces "no network" in a text with shellRules, for a job in which the model may download.
func (e *Env) withNetwork(text string) string {
	if e.rented() && e.job.Sandbox.Downloads != sandbox.DownloadsTests {
		return strings.Replace(text, noNetwork, "the network that its task allows", 1)
	}
	if e.job.Sandbox.Downloads != sandbox.DownloadsAll {
		return text
	}
	return strings.Replace(text, noNetwork, "its network only downloads over HTTP and HTTPS, unless the task forbids that too", 1)
}

var (
	bashSchema = rollout.ToolSchema{
		Name:        "bash",
		Description: "Run a command in bash and get its output. " + shellRules + " Start a server with &.",
		Parameters:  json.RawMessage(`{"type":"object","properties":{"command":{"type":"string"}},"required":["command"]}`),
	}
	editSchema = rollout.ToolSchema{
		Name:        "edit",
		Description: "Replace the text old, which must be in the file exactly once, by new. Without old, write new as the whole file.",
		Parameters:  json.RawMessage(`{"type":"object","properties":{"path":{"type":"string","minLength":1},"old":{"type":"string"},"new":{"type":"string"}},"required":["path","new"],"additionalProperties":false}`),
	}
)

// These are the causes of the failures that the model brings about in its sandbox.
const (
	causeNoShell = "no_shell"
	causeEnded   = "sandbox_ended"
)

// maxEdited is the largest file that the tool edit reads.
const maxEdited = 4 << 20

type (
	none     = struct{}
	bashCall struct{ Command string }
	editCall struct{ Path, Old, New string }
)

// tool makes a tool whose answers are logged, so that a resumed run need not run it again. The sandbox enforces its
// time limit.
func tool[A any](schema rollout.ToolSchema, run func(*workspace, context.Context, A) (answer, error)) env.Tool[none] {
	t := env.WriteTool(schema, func(ctx context.Context, c env.Call[none], arguments A) (env.Effect[none], error) {
		w := c.Workspace.(*workspace)
		asked, _ := json.Marshal(arguments) // texts can always be written
		a, err := w.ask(ctx, func() (answer, error) {
			a, err := run(w, ctx, arguments)
			return w.save(ctx, a, err)
		}, schema.Name, string(asked))
		effect := env.Effect[none]{Result: a.Text, Done: a.Ended || w.timeLeft() <= 0}
		if a.Picture != nil {
			effect = effect.WithPicture(*a.Picture)
		}
		return effect, err
	})
	t.Timeout = outside.OwnTime
	return t
}

// bash runs a command. Whatever it does is an observation: an exit code, or a limit that it has reached.
func (w *workspace) bash(ctx context.Context, c bashCall) (answer, error) {
	limits := w.env.limits()
	limit := min(limits.CallTime, w.timeLeft())
	r, err := w.box.Shell(ctx, c.Command, limit, limits.ResultBytes)
	a := answer{Text: outputText(r, limits.ResultBytes), Time: r.Time}
	switch {
	case r.Limit == sandbox.LimitTime:
		a.Cause = env.CauseToolTimeout
		// Count the limit and not the measured time, which is a little off. Then a command that has used up the time of
		// the episode leaves exactly 0.
		a.Time = limit
		a.Text = withNote(a.Text, fmt.Sprintf("stopped at the time limit of %s", limit.Round(time.Millisecond)))
	case r.Limit != "":
		a.Cause = string(r.Limit) + "_limit"
		a.Text = withNote(a.Text, "all processes were stopped at the limit on "+string(r.Limit))
	case r.Code != 0:
		a.Text = withNote(a.Text, fmt.Sprint("exit code ", r.Code))
	case a.Text == "":
		a.Text = "[no output]"
	}
	return a, err
}

// refusal returns the answer to a call of edit or view that the model must correct.
func refusal(format string, args ...any) answer {
	return answer{Text: "error: " + printable(fmt.Appendf(nil, format, args...)), Cause: env.CauseRefused}
}

func possiblePath(file string) bool { return !strings.Contains(file, "\x00") && len(file) <= 4096 }

// absolute returns a path made absolute from the current folder of the model's shell.
func (w *workspace) absolute(ctx context.Context, file string) (string, error) {
	if path.IsAbs(file) {
		return file, nil
	}
	dir, err := w.box.ShellDir(ctx)
	return dir + "/" + file, err
}

// edit runs the tool edit. It works through commands in the sandbox, so that it has the rights of the task's user,
// follows links and keeps modes.
func (w *workspace) edit(ctx context.Context, c editCall) (answer, error) {
	const limit = 10 * time.Second
	if !possiblePath(c.Path) {
		return refusal("no file can have this path"), nil
	}
	file, err := w.absolute(ctx, c.Path)
	if err != nil {
		return answer{}, err
	}
	content := c.New
	run := func(script, input string) (sandbox.Result, error) {
		return w.box.Run(ctx, sandbox.Cmd{Args: []string{"bash", "-c", script, "edit", file}, Dir: "/", Input: []byte(input), Time: limit, Output: maxEdited})
	}
	if c.Old != "" {
		r, err := run(`cat "$1"`, "")
		switch found := strings.Count(string(r.Output), c.Old); {
		case err != nil:
			return answer{}, err
		case r.Code != 0:
			return refusal("cannot read %s: %.500s", c.Path, r.Output), nil
		case r.Omitted > 0:
			return refusal("%s has more than %d bytes; use bash", c.Path, maxEdited), nil
		case found != 1:
			return refusal("old is in %s %d times, and must be there once", c.Path, found), nil
		}
		content = strings.Replace(string(r.Output), c.Old, c.New, 1)
	}
	r, err := run(`mkdir -p "${1%/*}/" && cat >"$1"`, content)
	if r.Code != 0 {
		return refusal("cannot write %s: %.500s", c.Path, r.Output), err
	}
	return answer{Text: "[written]"}, err
}
