package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"focus/dataset"
	"focus/policy/scripted"
	"focus/rollout"
)

func inspectCommand() *cobra.Command {
	var asJSON, all, notes bool
	var model, tree string
	var list listing
	var cut int
	c := &cobra.Command{
		Use:   "inspect RUN [ROLLOUT | --tree TASK|TREE]",
		Short: "Show the results of a run, one trajectory, or the search tree of a task",
		Long: `Inspect prints the results of a run. With a rollout id, or its first characters, it prints
that rollout: its turns, tool calls, rewards and tokens. It looks for the run's tokenizer in the
folder that the run names, and in the Hugging Face cache. If it is elsewhere, name it with --tokenizer.
With --notes it prints only the notes of the rollout's folds, each with the words that were dropped (-)
and added (+) since the last kept notes.

Without an id it lists the first 10 rollouts. --reward, --task, --source, --stop, --truncated and
--failed select rollouts; they can be used together. --tasks prints a table of the tasks instead, with
pass@k as focus eval computes it: the probability that at least one of k rollouts has a reward above
0.5, or above --above. The command focus view shows a run in a browser.

With --tree it draws the search tree of a task. Name the task by its id, or by the first
characters of a tree_id. Each line is an edge:

  #3…5 2 turns, 54 tokens    its nodes, turns and sampled tokens
  answered, reward 1         how the rollout ended, or else how many rollouts go through the edge
  V                          the reward to expect at the last node, and the advantage estimator's value if that differs
  estimate                   the value model's estimate, where no reward has measured the node
  A, w                       the advantage and the weight of the tokens
  P                          the prior probability that the strategy gave the edge
  by random, pass 1          the part of the strategy that asked for the edge`,
		Example: "  focus inspect runs/quickstart\n  focus inspect runs/quickstart --reward 0 --limit 20\n  focus inspect runs/quickstart --tasks\n  focus inspect runs/quickstart 3fa1\n  focus inspect runs/tree-grpo --tree calculator-1-0",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) < 1 || len(args) > 2 {
				return refused(fmt.Errorf("got %d arguments, want the folder of a run and optionally a rollout id", len(args)))
			}
			if len(args) == 2 && tree != "" {
				return refused(errors.New("name a rollout or use --tree, not both"))
			}
			if notes && len(args) < 2 {
				return refused(errors.New("--notes prints the notes of one rollout: name its id after the folder of the run"))
			}
			if list.used() && (len(args) == 2 || tree != "") {
				return refused(errors.New("--reward, --task, --source, --stop, --truncated, --failed and --tasks list rollouts: use them without a rollout id and without --tree"))
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			run, err := dataset.Read(args[0])
			if err != nil {
				return refused(err)
			}
			if tree != "" {
				return inspectTree(c, run, tree, all, asJSON)
			}
			if len(args) == 1 {
				return inspectRun(c, run, list, asJSON)
			}
			if notes {
				return inspectNotes(c, run, args[1], model, asJSON)
			}
			return inspectRollout(c, run, args[1], model, cut, asJSON)
		},
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print as JSON")
	c.Flags().StringVar(&tree, "tree", "", "draw the search tree of a `task`: its id, or the first characters of a tree_id")
	c.Flags().BoolVar(&notes, "notes", false, "print only the notes of the rollout, each with what has changed since the last")
	list.flags(c)
	c.Flags().BoolVar(&all, "all", false, "draw every checkpoint of the tree on its own line")
	c.Flags().StringVar(&model, "tokenizer", "", "the `model` of the run: its folder with tokenizer.json, or its name, such as Qwen/Qwen3-0.6B")
	c.Flags().IntVar(&cut, "max-text", 400, "show at most this many characters of a text that the model did not write; 0 shows all")
	return c
}

func inspectRollout(c *cobra.Command, run *dataset.Run, id, model string, cut int, asJSON bool) error {
	rows, err := run.Rollout(id)
	if err != nil {
		return refused(err)
	}
	if asJSON {
		if err := printJSON(c.OutOrStdout(), rows); err != nil {
			return &exit{ExitBroke, err}
		}
		return nil
	}
	decode, err := decoder(c, run, model)
	if err != nil {
		return refused(err)
	}
	if err := (dataset.Inspection{Decode: decode, MaxText: cut}).WriteText(c.OutOrStdout(), rows); err != nil {
		return &exit{ExitBroke, err}
	}
	return nil
}

// decoder returns a function that turns the run's token ids into text. It returns
// nil if the tokenizer is not available, and an error if the model has another
// tokenizer.
func decoder(c *cobra.Command, run *dataset.Run, model string) (func([]rollout.TokenID) string, error) {
	tok, err := tokenizerOf(c, run, model)
	if err != nil {
		return nil, err
	}
	if tok != nil {
		return tok.Decode, nil
	}
	md, err := run.Metadata()
	if err != nil {
		return nil, err
	}
	// A chat API and a script have no tokens of a model.
	if hash := md.TokenizerSHA256; hash != "" && hash != (scripted.Bytes{}).Hash() {
		c.PrintErrln("The tokenizer of this run is not known, so these are the messages. Name the model with --tokenizer to see the tokens.")
	}
	return nil, nil
}
