package cli

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
)

// newEnvFiles are the files that `focus new env` writes. DIR and NAME stand for the folder and
// its name.
//
//go:embed newenv
var newEnvFiles embed.FS

// plainPath matches names that need no quotes in YAML.
var plainPath = regexp.MustCompile(`^[A-Za-z0-9_./-]+$`)

func newCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "new", Short: "Write a starter: a folder with a job that runs",
		Args: cobra.NoArgs, RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(newQuickstartCommand(), &cobra.Command{
		Use:   "env DIR",
		Short: "Write an environment in Python, with a reward, tasks and a job",
		Long: `Env writes a folder with an environment in Python that works at once: two tools, a reward, three
tasks and a job that runs them with the embedded model. Change the files one at a time.`,
		Example: "  focus new env sums\n  focus run sums/job.yaml",
		Args:    exactly(1, "one folder, for example: focus new env sums"),
		RunE: func(c *cobra.Command, args []string) error {
			dir := filepath.Clean(args[0])
			if err := writeNewEnv(dir); err != nil {
				return refused(err)
			}
			_, err := fmt.Fprintf(c.OutOrStdout(), `%[1]s/env.py       the environment: two tools and a reward
%[1]s/tasks.jsonl  three tasks
%[1]s/job.yaml     the job. Run it: focus run %[1]s/job.yaml
`, dir)
			return err
		},
	})
	for _, s := range starters {
		c.AddCommand(s.command())
	}
	return c
}

// writeNewEnv writes the files into a folder that does not exist yet, or is empty.
func writeNewEnv(dir string) error {
	if !plainPath.MatchString(dir) {
		return fmt.Errorf("%q: the name is written into the job file, so use only letters, digits, _, -, . and /", dir)
	}
	if err := makeEmptyFolder(dir); err != nil {
		return err
	}
	full, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	names := strings.NewReplacer("DIR", filepath.ToSlash(dir), "NAME", filepath.Base(full))
	for _, name := range []string{"env.py", "tasks.jsonl", "job.yaml"} {
		text, err := newEnvFiles.ReadFile("newenv/" + name)
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(names.Replace(string(text))), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// makeEmptyFolder refuses a folder that has files, so that none is overwritten.
func makeEmptyFolder(dir string) error {
	have, err := os.ReadDir(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = os.MkdirAll(dir, 0o755)
	case err == nil && len(have) > 0:
		return fmt.Errorf("%s has files already: name a new folder", dir)
	}
	if err != nil {
		return fmt.Errorf("make %s: %w", dir, err)
	}
	return nil
}
