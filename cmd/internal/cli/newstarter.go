package cli

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"focus/examples"
)

// starter is a folder of examples/ that `focus new` copies.
type starter struct {
	name, folder, short string
	// next is printed after the files are written. DIR stands for the new folder.
	next string
}

var starters = []starter{
	{"agent", "agent", "Write a tool agent that folds its context, for a small pretrained model on the CPU",
		"The first run downloads ibm-granite/granite-4.0-350m, which has 0.7 GB. Your tools go into DIR/env.py.\nNext: focus run DIR/job.yaml"},
	{"code", "code", "Write code tasks whose tests run in a sandbox",
		"The replies are scripted. For a model, change the line `policy` of DIR/job.yaml.\nNext: focus run DIR/job.yaml"},
	{"terminal", "terminal", "Write terminal tasks, with a tree search over the sandbox's files",
		"The replies are scripted. For a model, change the line `policy` of DIR/job.yaml.\nNext: focus run DIR/job.yaml"},
	{"program", "programs", "Write an agent program that calls the OpenAI API, and its job",
		"The agent needs the OpenAI SDK: pip install openai\nNext: focus run DIR/job.yaml"},
	{"context", "context", "Write a context manager in Python, and its job",
		"Your method goes into `compact` in DIR/manager.py.\nNext: focus run DIR/job.yaml"},
	{"retrieval", "retrieval", "Write a retrieval agent with a search index, a shaped reward and compaction",
		"The replies are scripted. DIR/README.md says how to train a model. The search needs: pip install -r DIR/requirements.txt\n" +
			"Next: python3 DIR/retriever.py DIR/corpus.jsonl index && focus run DIR/job.yaml"},
	{"loop", "gpu/loop", "Write a recipe for your own training loop on one GPU",
		"DIR/README.md says what to install, and how to train on a GPU. A trial on the CPU needs torch and transformers.\nNext: DEVICE=cpu DIR/run.sh"},
	{"trl", "gpu/trl", "Write a recipe for training with TRL",
		"DIR/README.md says what to install, and how to train on GPUs. A trial on the CPU needs TRL.\nNext: DEVICE=cpu DIR/run.sh"},
	{"verl", "gpu/verl", "Write a recipe for training with verl",
		"DIR/README.md says what to install, and how to train on GPUs. A trial on the CPU needs verl.\nNext: DEVICE=cpu DIR/run.sh"},
	{"tinker", "tinker", "Write a recipe for training through Tinker's API",
		"DIR/README.md says how to reach the hosted service, or SkyRL's server on the CPU. The recipe needs: pip install tinker\n" +
			"Next: python DIR/train.py --help"},
}

// schemaLine matches the comment that points an editor to the schema in a clone.
var schemaLine = regexp.MustCompile(`(?m)^# yaml-language-server: .*\n`)

func (s starter) command() *cobra.Command {
	return &cobra.Command{
		Use:     s.name + " [DIR]",
		Short:   s.short,
		Long:    s.short + ".\nThe default folder is " + s.name + ". A folder that has files is refused.",
		Example: "  focus new " + s.name,
		Args:    cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			dir := s.name
			if len(args) > 0 {
				dir = filepath.Clean(args[0])
			}
			names, err := s.write(dir)
			if err != nil {
				return refused(err)
			}
			_, err = fmt.Fprintf(c.OutOrStdout(), "Wrote %s: %s\n%s\n", safe(dir), strings.Join(names, ", "), strings.ReplaceAll(s.next, "DIR", safe(shellWord(dir))))
			return err
		},
	}
}

// write copies the files into a folder that is new or empty, and returns their names.
func (s starter) write(dir string) ([]string, error) {
	files, err := fs.Glob(examples.Starters(), s.folder+"/*")
	if err != nil {
		return nil, err
	}
	if path.Dir(s.folder) == "gpu" {
		files = append(files, "gpu/check_gpus.py") // the recipes share it
	}
	if err := makeEmptyFolder(dir); err != nil {
		return nil, err
	}
	var names []string
	for _, file := range files {
		text, err := fs.ReadFile(examples.Starters(), file)
		if err != nil {
			return nil, err
		}
		// Embedded files have no modes, so the first line tells a script.
		mode := fs.FileMode(0o644)
		if bytes.HasPrefix(text, []byte("#!")) {
			mode = 0o755
		}
		if err := os.WriteFile(filepath.Join(dir, path.Base(file)), schemaLine.ReplaceAll(text, nil), mode); err != nil {
			return nil, err
		}
		names = append(names, path.Base(file))
	}
	return names, nil
}

// shellWord quotes a name if a shell would not take it as it is.
func shellWord(name string) string {
	if plainPath.MatchString(name) {
		return name
	}
	return "'" + strings.ReplaceAll(name, "'", `'\''`) + "'"
}
