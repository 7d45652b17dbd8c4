package cmd

import (
	"context"
	"io"

	"focus/cmd/internal/cli"
)

// Exit codes; see the package comment.
const (
	ExitDone      = cli.ExitDone
	ExitBroke     = cli.ExitBroke
	ExitRefused   = cli.ExitRefused
	ExitGaveUp    = cli.ExitGaveUp
	ExitProblems  = cli.ExitProblems
	ExitNoScore   = cli.ExitNoScore
	ExitInterrupt = cli.ExitInterrupt
)

// Main runs the command line of this process and exits.
func Main(r *Registry) { cli.Main(r) }

// Run runs one command line and returns its exit code.
func Run(ctx context.Context, r *Registry, args []string, stdout, stderr io.Writer) int {
	return cli.Run(ctx, r, args, stdout, stderr)
}
