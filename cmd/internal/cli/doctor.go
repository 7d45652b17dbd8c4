package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"focus/cmd/internal/cli/doctor"
	"focus/cmd/internal/job"
	"focus/internal/client/hub"
	"focus/internal/sandbox"
	"focus/policy/render"
	"focus/policy/server"
	"focus/policy/tinylm"
)

func doctorCommand(registry *job.Registry) *cobra.Command {
	var o doctor.Options
	var kwargs []string
	var parserName, sandboxDir string
	var asJSON bool
	var rehearsal rehearsalFlags
	remote := server.Defaults()
	c := &cobra.Command{
		Use:   "doctor [MODEL|URL|JOB]",
		Short: "Test whether a model, a server, a job or the sandbox can be used for rollouts",
		Long: `Doctor tests whether a model can be used for rollouts. It only needs the model's folder with
the tokenizer and the chat template, and no weights and no server. MODEL is this folder, or the
name of the model on Hugging Face. Then its small files are downloaded, unless the local cache
of Hugging Face has them.

It runs short conversations in which a script writes the replies in the model's own format:
tool calls, calls that fail, two user messages in a row, a fold, truncated replies,
and control tokens in the result of a tool. It prints the parser that fits the model, the
tokens that end a reply, what the chat template refuses, and the settings for the job file.

With the URL of a server, it prints what the server can do, and what to start it with so that
it can do more, or run agents faster. It also samples about 6,000 tokens, and compares how often
they are drawn with their probabilities. It changes nothing on the server.

Exit codes: 0 it can be used; 2 the folder cannot be read, or the server does not answer, is not
ready, rejects the key or needs --tokenizer; 4 it cannot be used for training.

With a job file, it rehearses the job on its servers. It tests each sampler, and measures the
noise of the logprobs and the speed with and without seeds. Then it runs four tasks, and shows
one whole rollout. If the job can fold, that rollout has a fold, which is forced if no trigger
fires. The rehearsal keeps no run, and changes weights only with --checkpoint. The
output of --json has no secrets. Exit codes: 0 nothing has failed; 2 the job cannot start;
4 a check has failed.

Without an argument, it tries the sandbox. It prints which isolation terminal tasks and code
rewards get on this machine, and all that is missing, with the fixes. Exit codes: 0 both have
a sandbox; 4 only code rewards have one; 2 neither has one.`,
		Example: "  focus doctor\n  focus doctor Qwen/Qwen3-0.6B\n  focus doctor models/qwen3 --kwarg enable_thinking=false\n  focus doctor http://127.0.0.1:8000\n  focus doctor job.yaml --checkpoint checkpoints/step-0",
		Args: func(c *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return exactly(1, "one model: its folder, or its name, such as Qwen/Qwen3-0.6B; or the URL of a server; or a job file")(c, args)
		},
		PreRunE: checkDoctorFlags,
		RunE: func(c *cobra.Command, args []string) (err error) {
			if len(args) == 0 && asJSON {
				return doctorSandbox(c, sandboxDir, sandboxReport.writeJSON)
			}
			if len(args) == 0 {
				return doctorSandbox(c, sandboxDir, sandboxReport.writeText)
			}
			if isJob(args[0]) {
				return doctorJob(c, registry, args[0], rehearsal)
			}
			if o.Render.Kwargs, err = parseKwargs(kwargs); err != nil {
				return refused(err)
			}
			if err := o.Render.Validate(); err != nil {
				return refused(err)
			}
			if remote.URL, remote.Render = args[0], o.Render; isServer(args[0]) {
				return doctorServer(c, remote)
			}
			if parserName != "auto" {
				if o.Parser, err = dialect(parserName); err != nil {
					return refused(err)
				}
			}
			folder, err := hub.Tokenizer(c.Context(), args[0], c.ErrOrStderr(), nil)
			if err != nil {
				return refused(err)
			}
			r, err := doctor.Examine(c.Context(), os.DirFS(folder), o)
			if err != nil {
				return refused(fmt.Errorf("model folder %s: %w", folder, err))
			}
			if asJSON {
				err = printJSON(c.OutOrStdout(), r)
			} else {
				err = writeReport(c.OutOrStdout(), folder, r)
				noteSandbox(c, sandboxDir)
			}
			switch {
			case err != nil:
				return &exit{ExitBroke, err}
			case !r.Plays():
				return &exit{ExitProblems, nil}
			}
			return nil
		},
	}
	c.Flags().StringVar(&parserName, "parser", "auto", "use the parser `NAME`; auto chooses the one that fits the chat template")
	c.Flags().StringVar((*string)(&o.Render.Tools), "tools", "", "how the model learns which tools it has: `template`, text or prompt; the default tries what works")
	c.Flags().StringArrayVar(&kwargs, "kwarg", nil, "a variable of the chat template, `key=value`; the value is JSON or text; can be repeated")
	c.Flags().StringVar(&o.Render.Date, "date", "", "today's `date` for chat templates that ask for it, such as 2026-01-31")
	c.Flags().StringVar((*string)(&o.Render.Tokens), "tokens", string(render.TaskTags), "`task`, safe or hf-exact: which text in messages can become control tokens, as policy.tokens")
	c.Flags().StringVar(&sandboxDir, "sandbox-dir", "", "try the sandbox in this `folder`, as with sandbox.dir in a job")
	c.Flags().BoolVar(&asJSON, "json", false, "print as JSON")
	serverFlags(c, &remote)
	rehearsal.register(c)
	return c
}

// noteSandbox names the cause and the cure if this machine can make no sandbox.
func noteSandbox(c *cobra.Command, dir string) {
	host, err := sandbox.New(c.Context(), sandbox.Config{Dir: dir})
	if err == nil {
		err = host.Close()
	}
	if err != nil {
		c.PrintErrln("note: `env: terminal` needs a sandbox, and `focus doctor` alone says whether `reward: tests` has one:", err)
	}
}

// writeReport prints a report for a person.
func writeReport(w io.Writer, dir string, r doctor.Report) error {
	var b strings.Builder
	line := func(name, text string) {
		if text != "" {
			fmt.Fprintf(&b, "%-11s %s\n", name, text)
		}
	}
	line("folder", dir)
	line("verdict", strings.ReplaceAll(r.Result(), "`", ""))
	line("problem", r.Problem)
	line("family", cmp.Or(r.Family, "unknown: the folder has no readable config.json with a model_type"))
	line("template", cmp.Or(r.Template, "none in the folder, so the built-in ChatML is used"))
	line("parser", r.Dialect)
	line("reasoning", r.Reasoning)
	for _, rw := range r.Rewrites {
		line("history", "The chat template changes earlier messages after "+rw.When()+". Each time a new training sequence starts.")
	}
	var stops []string
	for _, s := range r.Stops {
		stops = append(stops, shown(s))
	}
	line("ends with", strings.Join(stops, " or "))
	line("on the CPU", localVerdict(dir))
	for _, w := range r.Warnings {
		line("warning", w)
	}
	if len(r.Games) > 0 {
		b.WriteString("\nchecked\n")
	}
	for _, g := range r.Games {
		mark := "ok"
		if len(g.Problems) > 0 {
			mark = "FAIL"
		}
		if g.NotChecked != "" {
			mark = "-"
		}
		fmt.Fprintf(&b, "  %-5s %s\n", mark, g.Name)
		if g.NotChecked != "" {
			fmt.Fprintf(&b, "        not checked: %s\n", g.NotChecked)
		}
		for _, p := range g.Problems {
			fmt.Fprintf(&b, "        %s\n", p)
		}
		if len(g.Differences) > 0 {
			fmt.Fprintf(&b, "        the prompt differs from a new rendering of the conversation in: %s\n", strings.Join(g.Differences, "; "))
		}
	}
	if len(r.Settings) > 0 {
		b.WriteString("\nthe job file needs\n")
	}
	under := ""
	for _, s := range r.Settings {
		if s.Key == "parser" {
			under = ""
		} else if under == "" {
			under = "  "
			b.WriteString("  policy:\n")
		}
		fmt.Fprintf(&b, "%s  %s: %s\n%s    # %s\n", under, s.Key, s.Value, under, s.Why)
	}
	if len(r.Notes) > 0 {
		b.WriteString("\nwhat the chat template refuses, and what focus does about it\n")
	}
	for _, n := range r.Notes {
		fmt.Fprintf(&b, "  %s\n", n)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// localVerdict says whether the local engine can run a model. It is empty for a folder that has only a tokenizer.
func localVerdict(dir string) string {
	folders, err := hub.Folders(dir)
	if err != nil {
		return "" // the base model of an adapter is not on this machine
	}
	err = tinylm.Check(folders)
	switch {
	case err == nil:
		return "The local engine supports this model, and it fits into memory."
	case errors.Is(err, os.ErrNotExist):
		return ""
	}
	return "The local engine cannot run it, so it needs a server: " + strings.ReplaceAll(err.Error(), "\n", "; ")
}
