package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"focus/cmd/internal/cli/heapgoal"
	"focus/cmd/internal/cluster/queue"
	"focus/cmd/internal/job"
	"focus/internal/fault/secret"
)

// Exit codes; see package focus/cmd.
const (
	ExitDone      = 0
	ExitBroke     = 1
	ExitRefused   = 2
	ExitGaveUp    = 3
	ExitProblems  = 4
	ExitNoScore   = 5
	ExitInterrupt = 130
)

// exit is an error with an exit code.
type exit struct {
	code int
	err  error
}

func (e *exit) Error() string { return e.err.Error() }
func (e *exit) Unwrap() error { return e.err }

// refused marks an error that was found before anything started.
func refused(err error) error {
	if err == nil {
		return nil
	}
	return &exit{ExitRefused, err}
}

// Main runs the command line of this process and exits.
func Main(r *job.Registry) {
	if len(os.Args) > 1 && slices.Contains([]string{"inspect", "export", "view"}, os.Args[1]) {
		heapgoal.StartReader()
	} else {
		heapgoal.Start()
	}
	secret.Withhold(jobKeyVariable, viewKeyVariable, queue.TokenVariable)
	os.Exit(Run(context.Background(), r, os.Args[1:], os.Stdout, os.Stderr))
}

// Run runs one command line and returns its exit code.
func Run(ctx context.Context, r *job.Registry, args []string, stdout, stderr io.Writer) int {
	ctx = secret.With(ctx)
	secrets := secret.Of(ctx) // a job adds its own when it is opened
	stdout, stderr = Output(stdout, secrets), Output(stderr, secrets)
	root := command(r)
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	err := root.ExecuteContext(ctx)
	if err != nil {
		useLogFormat(root, logFormatIn(args))
	}
	stderr = root.ErrOrStderr() // a command may have changed its format
	if l, ok := stderr.(*jsonLog); ok {
		l.release()
	}
	if err == nil {
		return ExitDone
	}
	if e, ok := errors.AsType[*exit](err); ok {
		if e.err != nil {
			printError(stderr, secrets.Scrub(e.err.Error()))
		}
		return e.code
	}
	// Commands mark their errors with an exit code. An error without one comes from
	// the flag parser.
	if l, ok := stderr.(*jsonLog); ok {
		printError(l, secrets.Scrub(err.Error()))
	} else {
		fmt.Fprintln(stderr, "focus:", safe(secrets.Scrub(err.Error())))
	}
	return ExitRefused
}

func command(r *job.Registry) *cobra.Command {
	root := &cobra.Command{
		Use:   "focus",
		Short: "A rollout engine for reinforcement learning of LLM agents",
		Long: `focus generates rollouts for the tasks of a job file with a language model, and writes them to
Arrow files that any trainer can read.

Start with "focus new quickstart" or "focus help tutorial". "focus help" lists the guides.

Exit codes:
  0    done
  1    the run broke, for example because the disk is full; or the command found differences
  2    refused before anything started: arguments, job file, tasks, server, output folder
  3    gave up because the environment or the server kept failing
  4    focus doctor or focus verify found problems
  5    your reward or environment gave no score; a restart would stop again
  130  stopped by a signal
After 3, 5 and 130 the files are valid. The last message says whether --resume can continue the run.`,
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          cobra.NoArgs,
		RunE:          func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	for _, g := range []struct {
		title    string
		commands []*cobra.Command
	}{
		{"Run", []*cobra.Command{newCommand(), runCommand(r), evalCommand(r), jobCommand(r), workCommand(r), weightsCommand(r), serveCommand()}},
		{"Results", []*cobra.Command{inspectCommand(), viewCommand(), tailCommand(), replayCommand(r), exportCommand(r)}},
		{"Checks", []*cobra.Command{tasksCommand(r), doctorCommand(r), verifyCommand(), schemaCommand(r)}},
		{"Development", []*cobra.Command{benchCommand(), exactnessCommand(), fakeServerCommand(), parseCommand(), renderCommand()}},
	} {
		root.AddGroup(&cobra.Group{ID: g.title, Title: g.title + ":"})
		for _, c := range g.commands {
			c.GroupID = g.title
			root.AddCommand(c)
		}
	}
	root.AddCommand(versionCommand())
	root.Version = versionText()
	root.SetVersionTemplate("focus {{.Version}}\n")
	root.Flags().Bool("version", false, "print the version") // cobra's own flag would take -v too
	checkPackage(root)
	root.SetHelpCommand(helpCommand())
	return root
}
