package cli

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/tidwall/gjson"

	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/internal/host/release"
	"focus/rollout"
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
			if err := checkRunFile(args[0], report.RunID); err != nil {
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

// checkRunFile checks run.json. A run that a program has written with package dataset has none, and needs none.
func checkRunFile(dir string, id rollout.RunID) error {
	err := rundir.CheckRunFile(dir, id)
	if errors.Is(err, fs.ErrNotExist) && !isOfJob(dir) {
		return nil
	}
	return err
}

// isOfJob reports whether a job has written the run. It then has a log of replies, or else its id is a hash and its
// shards, if it has any, store a job file. The log alone would not do, because users delete it to save room.
func isOfJob(dir string) bool {
	if _, err := os.Stat(filepath.Join(dir, rundir.RepliesName)); err == nil {
		return true
	}
	run, err := dataset.Read(dir)
	if err != nil {
		return true
	}
	md, _ := run.Metadata() // the report names a damaged shard
	_, notHex := hex.DecodeString(string(md.RunID))
	isHash := notHex == nil && len(md.RunID) == len(rollout.DeriveID())
	return isHash && (len(run.Manifest.Shards) == 0 || gjson.GetBytes(md.Config, "policy").Exists())
}

// versionText is what `focus version` and `focus --version` print after the name.
func versionText() string {
	return fmt.Sprintf("%s, format %d", release.Version(), dataset.FormatVersion)
}

func versionCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "version",
		Short: "Print the version of focus and of its file format",
		Args:  exactly(0, "none"),
		RunE: func(c *cobra.Command, _ []string) error {
			if asJSON {
				return printJSON(c.OutOrStdout(), map[string]any{"version": release.Number, "commit": release.Commit(), "format": dataset.FormatVersion})
			}
			c.Println("focus " + versionText())
			return nil
		},
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print as JSON")
	return c
}
