package cli

import (
	_ "embed"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"focus/cmd/internal/job"
	"focus/internal/config"
)

// keysJSON holds the description of each key. A test makes it from the comments in the
// source: .ci/generate
//
//go:embed keys.json
var keysJSON []byte

// schemaOf returns the JSON schema of a job file, with a description of each key.
func schemaOf(r *job.Registry) config.Schema { return r.Schema(keyDescriptions()) }

func keyDescriptions() (d config.Descriptions) {
	if err := json.Unmarshal(keysJSON, &d); err != nil {
		panic(fmt.Sprintf("cmd: keys.json: %v", err))
	}
	return d
}

func schemaCommand(r *job.Registry) *cobra.Command {
	return &cobra.Command{
		Use:   "schema",
		Short: "Print the JSON schema of a job file",
		Long: `Schema prints the JSON schema of a job file, with a description of every key. An editor
with a YAML language server uses it if this is the first line of the job file:

  # yaml-language-server: $schema=FILE`,
		Args: exactly(0, "none"),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := printJSON(c.OutOrStdout(), schemaOf(r)); err != nil {
				return &exit{ExitBroke, err}
			}
			return nil
		},
	}
}
