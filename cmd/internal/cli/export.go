package cli

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2"
	"github.com/spf13/cobra"
	"github.com/tidwall/gjson"

	"focus/cmd/internal/cli/export"
	"focus/cmd/internal/job"
	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/policy"
)

type exportOptions struct {
	listing
	export.Choice
	out, tools, model string
	steps, pairs      bool
	keepMessages      bool
}

func exportCommand(r *job.Registry) *cobra.Command {
	var o exportOptions
	c := &cobra.Command{
		Use:   "export RUN",
		Short: "Write rollouts as conversations, process-reward labels or preference pairs",
		Long: `Export writes the conversations of a run with their tools, as JSONL or Parquet. TRL's SFTTrainer
reads both. A rollout gives one conversation for each agent, and one more after each fold.
If agents have their own scores, --reward and --per-task choose each agent by its own.

Each reply is a target once. If a conversation repeats earlier replies, the file also has the columns
prompt and completion, and only the completion is to be trained.

The messages get the form in which the run's chat template got them, so a trainer of the same model
sees the prompts of the run. For Mistral, whose template moves the system text, each turn is then an
example of its own. If no messages give those prompts, the export is refused. --keep-messages writes
the messages as they are stored, in OpenAI's form. A trainer must then adapt them to its template.

Rollouts that failed or did not end are left out. So are truncated ones, because a trainer would
teach the model to stop in the middle, and those whose agent program crashed.

--steps writes a label and a value for each edge of a tree, to train a process reward model.
--pairs writes a better and a worse edge from the same prompt, for TRL's DPOTrainer. In a plain
group, an edge is a whole rollout.`,
		Example: "  focus export runs/quickstart --reward '>0.5' --per-task 1 --out sft.jsonl\n  focus export runs/quickstart --pairs --out dpo.jsonl",
		Args:    exactly(1, "one run folder"),
		RunE: func(c *cobra.Command, args []string) error {
			chosen, err := o.choose(c, r, args[0])
			if err != nil {
				return refused(err)
			}
			n, err := o.write(chosen, unmasked(c.OutOrStdout()))
			if err != nil {
				return &exit{ExitBroke, err}
			}
			if o.steps || o.pairs {
				c.PrintErrln(o.treeCounts(chosen))
				return nil
			}
			c.PrintErrf("%s of %s; left out: %d truncated, %d failed or unfinished%s\n", counted(n, "conversation"), counted(chosen.Rollouts, "rollout"), chosen.Truncated, chosen.Unfinished, crashesOf(chosen))
			c.PrintErr(o.remarks(chosen))
			return nil
		},
	}
	f := c.Flags()
	f.StringVar(&o.out, "out", "", "the `file` to write, which ends with .jsonl or .parquet; default: JSONL on the standard output")
	f.StringVar(&o.reward, "reward", "", "take only rollouts with this `reward`: a number, \">0.5\" or none")
	f.StringVar(&o.source, "source", "", "take only rollouts of the source of a mixture with this `name`")
	f.StringVar(&o.task, "task", "", "take only rollouts of the task with this `id`; * stands for any text")
	f.IntVar(&o.PerTask, "per-task", 0, "take at most this many rollouts of a task, those with the highest reward; 0 takes all")
	f.BoolVar(&o.Truncated, "keep-truncated", false, "also take rollouts that a limit ended, or that have a truncated reply")
	f.BoolVar(&o.Crashed, "keep-crashed", false, "also take rollouts whose agent program ended with an error")
	f.BoolVar(&o.Notes, "notes", false, "also write the request and the reply of each accepted fold, to train note-taking; with --steps, add the notes to the completions")
	f.BoolVar(&o.Columns, "keep-columns", false, "also write the ground truth, as answer, and the other columns of each task")
	f.BoolVar(&o.keepMessages, "keep-messages", false, "write the messages as they are stored, to train a model with another chat template")
	f.StringVar(&o.tools, "tools", "", "a JSON `file` with the list of tools, for a run of format 1 or 2; default: those of the run's environment")
	f.BoolVar(&o.steps, "steps", false, "write labels for a process reward model: prompt, completions, labels and values")
	f.BoolVar(&o.pairs, "pairs", false, "write pairs of siblings: prompt, chosen and rejected")
	f.StringVar(&o.model, "tokenizer", "", "the `model` of the run, as a folder or a name, if focus does not find it")
	return c
}

func (o exportOptions) choose(c *cobra.Command, r *job.Registry, dir string) (*export.Chosen, error) {
	if ext := filepath.Ext(o.out); o.out != "" && ext != ".jsonl" && ext != ".parquet" {
		return nil, fmt.Errorf("--out %s: the name must end with .jsonl or .parquet", o.out)
	}
	if o.PerTask < 0 {
		return nil, fmt.Errorf("--per-task: %d is less than 0", o.PerTask)
	}
	run, err := dataset.Read(dir)
	if err != nil {
		return nil, err
	}
	o.Query, err = dataset.ParseQuery(o.terms())
	if err != nil {
		return nil, err
	}
	if len(run.Manifest.Shards) == 0 {
		return nil, withoutShards(run)
	}
	about, err := aboutRun(run)
	if err != nil {
		return nil, err
	}
	o.PolicyKwargs = json.RawMessage(gjson.GetBytes(about.Config, "policy.chat_template_kwargs").Raw)
	if !o.steps && !o.keepMessages {
		o.Choice, err = o.withTemplate(c, dir, about)
		if err != nil {
			return nil, err
		}
	}
	if o.steps || o.pairs {
		return o.chooseTrees(c, r, run)
	}
	chosen, err := export.Choose(run, o.Choice)
	if err != nil {
		return nil, err
	}
	if chosen.Rollouts+chosen.Unfinished+chosen.Truncated+chosen.Crashed == 0 {
		return nil, fmt.Errorf("no rollout is chosen, because none matches --reward, --source and --task. focus inspect %s shows the run", dir)
	}
	if chosen.Rollouts == 0 {
		return nil, fmt.Errorf("no rollout is chosen; of those that match, %d failed or did not end, and %d are truncated (see --keep-truncated)%s. focus inspect %s shows the run", chosen.Unfinished, chosen.Truncated, crashesOf(chosen), dir)
	}
	if chosen.Rows == 0 && chosen.Rewritten {
		return nil, errors.New("no reply can be a target, because the context was rewritten inside each: use the training sequences of the run, which have each piece with its prompt")
	}
	chosen.Tools, err = o.missingTools(c.Context(), r, run)
	return chosen, err
}

// aboutRun returns run.json, or what the shards have of it, because they can be exported alone.
func aboutRun(run *dataset.Run) (rundir.File, error) {
	if about, err := rundir.Read(run.Dir); err == nil {
		return about, nil
	}
	md, err := run.Metadata()
	return rundir.File{Config: md.Config, Policy: policy.Description{Model: md.Model, TokenizerHash: md.TokenizerSHA256, TemplateHash: md.TemplateSHA256}}, err
}

// withoutShards says why a run has nothing to export.
func withoutShards(run *dataset.Run) error {
	switch {
	case rundir.Running(run.Dir):
		return fmt.Errorf("%s has no rollout yet: wait until its job has written the first", run.Dir)
	case run.Manifest.State == dataset.StateComplete:
		return fmt.Errorf("%s has no rollout. focus inspect %[1]s shows the run", run.Dir)
	}
	return fmt.Errorf("%s has no rollout, because its job ended before it had written one. Resume the job first", run.Dir)
}

// remarks returns the lines that follow the counts.
func (o exportOptions) remarks(chosen *export.Chosen) (text string) {
	if o.Notes {
		text += counted(chosen.Notes, "conversation") + " with notes\n"
	}
	if chosen.WithoutReply > 0 {
		text += "also left out: " + counted(chosen.WithoutReply, "rollout") + " with only notes, sub-agents or untrained replies\n"
	}
	if chosen.Rewritten {
		text += "also left out: the replies inside which the context was rewritten\n"
	}
	if chosen.Split {
		text += "train on the columns prompt and completion, as TRL does: messages also has replies that are only context\n"
	}
	if chosen.Split && chosen.Pictures {
		text += "with images, TRL needs dataset.remove_columns(\"messages\") for that\n"
	}
	return text
}

// crashesOf continues a list of what is left out. It is empty if no program has crashed.
func crashesOf(chosen *export.Chosen) string {
	if chosen.Crashed == 0 {
		return ""
	}
	return fmt.Sprintf(", %d crashed (see --keep-crashed)", chosen.Crashed)
}

// missingTools returns the tools of a run whose files do not have them.
func (o exportOptions) missingTools(ctx context.Context, r *job.Registry, run *dataset.Run) (json.RawMessage, error) {
	const firstWithTools = 3
	about, err := rundir.Read(run.Dir)
	if err != nil {
		about.FormatVersion = run.Manifest.Format
	}
	switch {
	case about.FormatVersion >= firstWithTools && o.tools != "":
		return nil, errors.New("--tools: this run has its own tools: leave the flag out")
	case about.FormatVersion >= firstWithTools:
		return nil, nil
	case o.tools != "":
		tools, err := readToolList(o.tools)
		if err != nil {
			return nil, fmt.Errorf("--tools: read a JSON list of tools from %s: %w", o.tools, err)
		}
		return tools, nil
	}
	var tools json.RawMessage
	if err == nil {
		tools, err = job.ToolsOfRun(ctx, r, about)
	}
	if err != nil {
		return nil, fmt.Errorf("files of format %d have no tools, and the run's environment cannot tell them: %w. Name a file with their list, or with [], by --tools", about.FormatVersion, err)
	}
	return tools, nil
}

// readToolList returns the text of a file that has a JSON list of objects.
func readToolList(path string) (json.RawMessage, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var list []map[string]any
	if err := json.Unmarshal(text, &list); err != nil {
		return nil, err
	}
	if list == nil {
		return nil, errors.New("it is null")
	}
	return text, nil
}

// write replaces the file only when the new one is complete.
func (o exportOptions) write(chosen *export.Chosen, stdout io.Writer) (int, error) {
	if o.out == "" {
		return chosen.JSONL(stdout)
	}
	write := chosen.JSONL
	if filepath.Ext(o.out) == ".parquet" {
		write = chosen.Parquet
	}
	f, err := renameio.NewPendingFile(o.out, renameio.WithTempDir(filepath.Dir(o.out)), renameio.WithPermissions(0o666))
	if err != nil {
		return 0, fmt.Errorf("--out %s: %w", o.out, errors.Unwrap(err)) // the user does not know the other name
	}
	w := bufio.NewWriter(f)
	n, err := write(w)
	err = errors.Join(err, w.Flush())
	if err == nil {
		err = f.CloseAtomicallyReplace()
	}
	if err != nil {
		return 0, errors.Join(err, f.Cleanup())
	}
	return n, nil
}
