package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"focus/cmd/internal/cli/export"
	"focus/cmd/internal/job"
	"focus/dataset"
	"focus/policy/scripted"
)

// chooseTrees is the part of [exportOptions.choose] for --steps and --pairs.
func (o exportOptions) chooseTrees(c *cobra.Command, r *job.Registry, run *dataset.Run) (chosen *export.Chosen, err error) {
	if err := o.checkTreeFlags(c); err != nil {
		return nil, err
	}
	o.Form = export.Pairs
	if o.steps {
		o.Form = export.Steps
		o.Tokenizer, err = o.stepTokenizer(c, run)
		if err != nil {
			return nil, err
		}
	}
	chosen, err = export.Choose(run, o.Choice)
	switch {
	case err != nil:
		return nil, err
	case chosen.Trees == 0:
		return nil, fmt.Errorf("no rollout has a reward and matches --source and --task. focus inspect %s shows the run", run.Dir)
	case chosen.Rows == 0 && o.steps:
		return nil, fmt.Errorf("%s. See focus help reference/results", o.treeCounts(chosen))
	case chosen.Rows == 0:
		return nil, fmt.Errorf("%s. A pair needs siblings with the same prompt and different values, and the better one must not be truncated (see --keep-truncated)", o.treeCounts(chosen))
	case o.pairs:
		chosen.Tools, err = o.missingTools(c.Context(), r, run)
	}
	return chosen, err
}

// checkTreeFlags refuses the flags that would do nothing.
func (o exportOptions) checkTreeFlags(c *cobra.Command) error {
	form, idle := "pairs", []string{"reward", "per-task"}
	if o.steps {
		form = "steps"
		idle = append(idle, "pairs", "tools", "keep-truncated", "keep-crashed", "keep-messages")
	}
	for _, flag := range idle {
		if c.Flags().Changed(flag) {
			return fmt.Errorf("--%s and --%s cannot be used together: leave one out. --source and --task choose the trees", form, flag)
		}
	}
	return nil
}

// stepTokenizer returns the tokenizer of a run, or nil if focus does not have it and no flag names it.
func (o exportOptions) stepTokenizer(c *cobra.Command, run *dataset.Run) (export.Tokenizer, error) {
	tok, err := tokenizerOf(c, run, o.model)
	if err != nil {
		return nil, err
	}
	if tok != nil {
		return tok, nil
	}
	md, err := run.Metadata()
	if bytes := (scripted.Bytes{}); md.TokenizerSHA256 == bytes.Hash() {
		return bytes, nil
	}
	return nil, err
}

// treeCounts says what a file of steps or pairs has.
func (o exportOptions) treeCounts(chosen *export.Chosen) string {
	rows := counted(chosen.Rows, "pair")
	unfit := counted(chosen.Unfit, "edge") + " without a whole reply of the main agent"
	if o.steps {
		rows = counted(chosen.Rows, "path")
		unfit = counted(chosen.Unfit, "path") + " with images, or without one whole conversation"
	}
	text := rows + " of " + counted(chosen.Trees, "tree")
	if chosen.Unfit > 0 {
		text += "; left out: " + unfit
	}
	return text
}
