package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"focus/cmd/internal/run/job"
	"focus/cmd/internal/run/rundir"
	"focus/dataset"
)

func verifyCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "verify RUN",
		Short: "Check the files of a finished run and print the digest of its training sequences",
		Long: `Verify reads every shard that the manifest names. It checks hashes, counts and masks, and
that no sampled token is trained twice. It also reads each image that a training sequence names.

It prints a digest of the sequences. The digest does not depend on their order, on times, on
retries or on servers. With the embedded model, the same job with the same seed always has
the same digest, at any concurrency.`,
		Args: exactly(1, "one run folder"),
		RunE: func(c *cobra.Command, args []string) error {
			report, err := dataset.Verify(args[0])
			if err != nil {
				return refused(err)
			}
			if err := rundir.CheckRunFile(args[0], report.RunID); err != nil {
				report.Problems = append(report.Problems, dataset.Problem{File: "run.json", Row: -1, Check: "run file", Detail: err.Error()})
			}
			if asJSON {
				err = printJSON(c.OutOrStdout(), report)
			} else {
				err = report.WriteText(c.OutOrStdout())
			}
			switch {
			case err != nil:
				return &exit{ExitBroke, err}
			case !report.OK():
				return &exit{ExitProblems, nil}
			}
			return nil
		},
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print the report as JSON")
	return c
}

// versionText is what `focus version` and `focus --version` print after the name.
func versionText() string { return fmt.Sprintf("%s, format %d", job.Version(), dataset.FormatVersion) }

func versionCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "version",
		Short: "Print the version of focus and of its file format",
		Args:  exactly(0, "none"),
		RunE: func(c *cobra.Command, _ []string) error {
			if asJSON {
				return printJSON(c.OutOrStdout(), map[string]any{"version": job.Release, "commit": job.Commit(), "format": dataset.FormatVersion})
			}
			c.Println("focus " + versionText())
			return nil
		},
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print as JSON")
	return c
}
