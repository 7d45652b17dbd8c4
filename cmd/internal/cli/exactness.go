package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"focus/policy/render/exactness"
)

// exactReport is the output of --json.
type exactReport struct {
	Lines []exactness.Line `json:"lines"`
	Same  int              `json:"identical"`
	Total int              `json:"total"`
}

func exactnessCommand() *cobra.Command {
	var chat, tokenizers, convs, corpus string
	var asJSON bool
	c := &cobra.Command{
		Use:   "exactness [--chat DIR] [--tokenizer DIR]",
		Short: "Check that chat templates and tokenizers work as in transformers",
		Long: `Exactness checks that chat templates and tokenizers give the same result in focus as in
transformers. It renders every conversation of a folder with every chat template, and
encodes a corpus with every tokenizer. It compares the results with the expected ones in the
same folder. "focus help reference/models" has an example. The script examples/exactness/make.py of the
repository creates them for any model.

Exit code 1 if anything differs.`,
		Example: "  focus exactness --chat exact/chat --tokenizer exact/tokenizer",
		Args:    exactly(0, "none"),
		RunE: func(c *cobra.Command, _ []string) error {
			if chat == "" && tokenizers == "" {
				return refused(errors.New("nothing to check: name a folder with --chat or --tokenizer"))
			}
			var r exactReport
			add := func(l exactness.Line) error {
				r.Lines = append(r.Lines, l)
				if r.Total++; l.Identical() {
					r.Same++
				}
				if asJSON {
					return nil
				}
				_, err := fmt.Fprintln(c.OutOrStdout(), l)
				return err
			}
			if chat != "" {
				if err := exactness.Templates(chat, convs, add); err != nil {
					return refused(fmt.Errorf("--chat %s: %w", chat, err))
				}
			}
			if tokenizers != "" {
				if err := exactness.Tokenizers(tokenizers, corpus, add); err != nil {
					return refused(fmt.Errorf("--tokenizer %s: %w", tokenizers, err))
				}
			}
			return r.close(c, asJSON)
		},
	}
	c.Flags().StringVar(&chat, "chat", "", "a `folder` with chat templates, conversations and expected texts")
	c.Flags().StringVar(&tokenizers, "tokenizer", "", "a `folder` with tokenizer files, a corpus and expected ids")
	c.Flags().StringVar(&convs, "convs", "", "a `file` with conversations, instead of convs.json in the folder")
	c.Flags().StringVar(&corpus, "corpus", "", "a `file` with texts, instead of corpus.json in the folder")
	c.Flags().BoolVar(&asJSON, "json", false, "print the report as JSON")
	return c
}

// close prints the result and returns an error if anything differs.
func (r *exactReport) close(c *cobra.Command, asJSON bool) error {
	if r.Total == 0 {
		return refused(errors.New("the folders contain no chat template and no tokenizer file"))
	}
	var err error
	if asJSON {
		err = printJSON(c.OutOrStdout(), r)
	} else {
		_, err = fmt.Fprintf(c.OutOrStdout(), "%d of %d identical\n", r.Same, r.Total)
	}
	if err != nil || r.Same < r.Total {
		return &exit{ExitBroke, err}
	}
	return nil
}
