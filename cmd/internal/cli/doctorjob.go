package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"focus/cmd/internal/cli/doctor"
	"focus/cmd/internal/job"
	"focus/internal/fault/notice"
)

// rehearsalFlags are the flags of focus doctor JOB.
type rehearsalFlags struct {
	set        []string
	checkpoint string
}

func (f *rehearsalFlags) register(c *cobra.Command) {
	c.Flags().StringArrayVar(&f.set, "set", nil, "with a job: override one of its keys, `a.b=value`; can be repeated")
	c.Flags().StringVar(&f.checkpoint, "checkpoint", "", "with a job: first load the weights in this `folder`, which its servers then keep")
}

// isJob reports whether the argument of doctor is meant as a job file. A model is never a single file.
func isJob(arg string) bool {
	info, err := os.Stat(arg)
	if err != nil {
		return !isServer(arg) && slices.Contains([]string{".yaml", ".yml"}, filepath.Ext(arg))
	}
	ofModel := slices.Contains([]string{".gguf", ".safetensors", ".jinja"}, filepath.Ext(arg)) || filepath.Base(arg) == "tokenizer.json"
	return !info.IsDir() && !ofModel
}

// checkDoctorFlags refuses the flags that would do nothing for a job, and those that need one.
func checkDoctorFlags(c *cobra.Command, args []string) error {
	if len(args) == 0 || !isJob(args[0]) {
		if c.Flags().Changed("set") || c.Flags().Changed("checkpoint") {
			return refused(errors.New("--set and --checkpoint need a job file, as in: focus doctor job.yaml"))
		}
		return nil
	}
	for _, name := range []string{"parser", "tools", "kwarg", "date", "tokens", "sandbox-dir", "model", "tokenizer", "api-key-env"} {
		if c.Flags().Changed(name) {
			return refused(fmt.Errorf("--%s: a job has its own keys for that; change them with --set", name))
		}
	}
	return nil
}

func doctorJob(c *cobra.Command, r *job.Registry, file string, f rehearsalFlags) error {
	if c.Flags().Changed("checkpoint") && f.checkpoint == "" {
		return refused(errors.New("--checkpoint: is empty; name a folder with weights, or leave the flag out"))
	}
	plan, err := job.Load(r, file, f.set)
	if err != nil {
		return refused(err)
	}
	plan.Notice = c.ErrOrStderr()
	show := newProgress(c.ErrOrStderr(), false)
	o := doctor.RehearsalOptions{LoadWeights: loadWeights, Step: func(line string) { c.PrintErrln(line) }, Report: show.report}
	// One task can have a constant reward by chance, so no warning may stop the second run.
	o.Load = func() (*job.Plan, error) { return job.Load(r, file, append(slices.Clip(f.set), "warnings={}")) }
	if f.checkpoint != "" {
		o.Checkpoint, err = filepath.Abs(f.checkpoint)
		if err != nil {
			return refused(err)
		}
	}
	// The first signal still gives a report. The second one ends the process.
	ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop)
	report, err := doctor.Rehearse(ctx, plan, o)
	show.end()
	if err != nil {
		return &exit{ExitBroke, err}
	}
	if asJSON, _ := c.Flags().GetBool("json"); asJSON {
		err = printJSON(c.OutOrStdout(), report)
	} else {
		_, err = io.WriteString(c.OutOrStdout(), RehearsalText(report))
	}
	switch {
	case err != nil:
		return &exit{ExitBroke, err}
	case ctx.Err() != nil:
		return &exit{ExitInterrupt, nil}
	case report.Refused:
		return &exit{ExitRefused, nil}
	case !report.Passed:
		return &exit{ExitProblems, nil}
	}
	return nil
}

// RehearsalText ends with what has failed, because that is what stays on the screen.
func RehearsalText(r doctor.Rehearsal) string {
	var passed, warnings, unproven, failed []doctor.Finding
	for _, f := range r.Findings {
		switch {
		case f.Failed:
			failed = append(failed, f)
		case f.Unproven:
			unproven = append(unproven, f)
		default:
			passed = append(passed, f)
		}
	}
	example := ""
	if r.Example != nil {
		example = safe(r.Example.Rollout)
	}
	for _, w := range r.Notices {
		entry, _ := notice.Find(w.Code.Name)
		warnings = append(warnings, doctor.Finding{Name: "warning", Value: w.String(), Advice: entry.Cure})
	}
	verdict := doctor.Finding{Name: "verdict", Value: "nothing has failed"}
	if len(unproven) > 0 {
		verdict.Value += ", but what follows is not proven"
	}
	if !r.Passed {
		verdict.Value = "FAILED; fix what follows, and run this command again"
	}
	blocks := []string{findingsText(passed), example, findingsText(warnings), findingsText(slices.Concat([]doctor.Finding{verdict}, unproven, failed))}
	return strings.Join(slices.DeleteFunc(blocks, func(block string) bool { return block == "" }), "\n")
}
