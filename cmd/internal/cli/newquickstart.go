package cli

import (
	"embed"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"focus/policy/tinylm"
)

//go:embed quickstart
var quickstartFiles embed.FS

func newQuickstartCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "quickstart [DIR]",
		Short: "Write a first job, which needs nothing but this program",
		Long: `Quickstart writes a job for the embedded model, the same job for a server, and the model as a
checkpoint. The default folder is quickstart.`,
		Example: "  focus new quickstart\n  focus run quickstart/job.yaml",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			dir := "quickstart"
			if len(args) > 0 {
				dir = filepath.Clean(args[0])
			}
			if err := writeQuickstart(dir); err != nil {
				return refused(err)
			}
			_, err := fmt.Fprintf(c.OutOrStdout(), `%[1]s/job.yaml     the job. Run it: focus run %[1]s/job.yaml
%[1]s/served.yaml  the same job over HTTP. Start focus serve, then: focus run %[1]s/served.yaml
%[1]s/tinylm       the embedded model as a checkpoint, with its tokenizer
`, safe(dir))
			return err
		},
	}
}

func writeQuickstart(dir string) error {
	if err := makeEmptyFolder(dir); err != nil {
		return err
	}
	jobs, err := fs.Sub(quickstartFiles, "quickstart")
	if err != nil {
		return err
	}
	if err := os.CopyFS(dir, jobs); err != nil {
		return err
	}
	return os.CopyFS(filepath.Join(dir, "tinylm"), tinylm.Bundled())
}
