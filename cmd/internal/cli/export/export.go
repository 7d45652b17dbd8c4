// Package export writes rollouts of a run as conversations for supervised fine-tuning, or its trees as
// labelled steps or as pairs. The first four rules are those of conversations.
//
//  1. Only rollouts that ended are written: no value probe, and none that failed, was cancelled or was abandoned.
//  2. A rollout gives one conversation for each agent and context. So there is one before a fold and one
//     after it. That of the fold itself is written on request.
//  3. Each sampled reply is a target once, after the messages that the model saw before it. A reply that an agent
//     program did not use is none, and neither is one inside which the context was rewritten.
//     If a conversation has other messages of the assistant, the file has the
//     columns `prompt` and `completion`, because TRL has no other way to leave them out of the loss.
//  4. If agents have their own scores, each is chosen by its own, so the loser of a game is no success.
//  5. The same run gives the same file.
//  6. The file has the bytes of its pictures, in the form that TRL reads.
//  7. The value of a step comes only from rewards, and only from continuations that the search has not picked.
//  8. Both sides of a pair were sampled after the same prompt, and have only whole replies.
//  9. With the run's chat template, the messages have the form in which that template got them for the prompts.
package export

import (
	"encoding/json"

	"focus/dataset"
	"focus/internal/turn/finetune"
	"focus/rollout"
)

// Form says what a row of the file is.
type Form int

const (
	// Conversations are for supervised fine-tuning.
	Conversations Form = iota
	// Steps are paths with a label for each step, for a process reward model.
	Steps
	// Pairs are a better and a worse step from one node, for DPO.
	Pairs
)

// Choice says which rollouts are written.
type Choice struct {
	Form Form
	// Tokenizer is that of the run, or nil. Only steps within a reply need it.
	Tokenizer Tokenizer
	// Query chooses rollouts. For steps and pairs, it chooses the whole tree of each.
	Query dataset.Query
	// PerTask is the most rollouts of a task, over all epochs. Those with the highest reward are taken, for each
	// agent that has its own. 0 means all.
	PerTask int
	// Truncated also takes rollouts that a limit ended, or that have a cut reply.
	Truncated bool
	// Crashed also takes rollouts whose agent program ended with an error.
	Crashed bool
	// Notes also takes the conversation of each accepted fold.
	Notes bool
	// Columns keeps the ground truth and the other columns of each task.
	Columns bool
	// PolicyKwargs is policy.chat_template_kwargs of the run. It is written only if some task has its own.
	PolicyKwargs json.RawMessage
	// Template is the chat template of the run, or nil if the messages are written as they are stored. Text comes with
	// it, and decodes ids. Steps use neither.
	Template finetune.Template
	Text     func([]rollout.TokenID) string
	// Missing is what the run says about a template that was not found.
	Missing MissingTemplate
}

// Chosen are rollouts of a run. The counts are of those that match the query.
type Chosen struct {
	Rollouts, Truncated, Crashed, Unfinished int
	// Trees takes their place for steps and pairs. Unfit counts the paths or sides that the form cannot hold.
	Trees, Unfit int
	// Rewritten says that a reply is left out, because the context was rewritten inside it.
	Rewritten bool
	// WithoutReply counts those of Rollouts that give no row, because they have no trained reply to the task.
	WithoutReply int
	// Rows counts the rows of the file.
	Rows int
	// Tools are given to rows that have none.
	Tools json.RawMessage
	// Notes counts the conversations of folds.
	Notes int
	// Split says that the file has the columns `prompt` and `completion`, and Pictures that it has `images`.
	Split, Pictures bool

	run    *dataset.Run
	choice Choice
	taken  sides
	// beginsTree has the first rollout of each tree.
	beginsTree sides
	columns    []column
	// takenTrees and solvedAbove are set for steps and pairs.
	takenTrees  map[rollout.TreeID]bool
	solvedAbove float64
}

// Choose finds the rollouts of a run, and the columns that they need.
func Choose(run *dataset.Run, c Choice) (*Chosen, error) {
	out := &Chosen{run: run, choice: c}
	choose := out.chooseTrees
	if c.Form == Conversations {
		choose = out.chooseRollouts
	}
	if err := choose(); err != nil {
		return nil, err
	}
	return out, out.survey()
}

func (c *Chosen) chooseTrees() error {
	c.takenTrees = map[rollout.TreeID]bool{}
	for p, err := range c.run.Parts() {
		if err != nil {
			return err
		}
		for _, e := range p.Rollouts {
			e.Probe = false // a query leaves probes out, and they can be the only rollouts of a tree
			if c.choice.Query.Match(p, &e) {
				c.takenTrees[p.Trees[e.Tree].ID] = true
			}
		}
	}
	md, err := c.run.Metadata()
	c.solvedAbove = md.SolvedAbove()
	return err
}

func oneIf(yes bool) int {
	if yes {
		return 1
	}
	return 0
}
