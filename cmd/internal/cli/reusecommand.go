package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"focus/cmd/internal/job"
)

// adviceForOtherRules adds both ways to go on to a [*job.OtherRulesError], and returns other errors as they are. newRun
// returns what the user types for a run that reuses a folder, which may be empty. That ends the line, to be copied.
func adviceForOtherRules(err error, newRun func(reuse string) string) error {
	e, ok := errors.AsType[*job.OtherRulesError](err)
	if !ok {
		return err
	}
	how := "Finish it with that release, or start a new run that takes the model's replies from it: "
	if e.Replies == "" {
		how = "It has no logged replies. Finish it with that release, or start a new run: "
	}
	return WithAdvice(err, how+newRun(e.Replies))
}

// reuseCommand returns the command line of c for a shell, changed so that it writes to a new folder beside dir and
// takes its replies from the folder reuse, unless that is empty.
func reuseCommand(c *cobra.Command, dir, reuse string) string {
	words := []string{os.Args[0], c.Name()}
	for _, arg := range c.Flags().Args() {
		words = append(words, asArgument(arg))
	}
	c.Flags().Visit(func(f *pflag.Flag) {
		if !slices.Contains([]string{"out", "resume", "replace", "reuse"}, f.Name) {
			words = append(words, wordsOfFlag(f)...)
		}
	})
	if reuse != "" {
		words = append(words, "--reuse", reuse)
	}
	words = append(words, "--out", freeFolderBeside(dir))
	for i, word := range words {
		words[i] = shellWord(word)
	}
	return strings.Join(words, " ")
}

// asArgument returns a path in a form that is not taken for a flag.
func asArgument(path string) string {
	if strings.HasPrefix(path, "-") {
		return "./" + path
	}
	return path
}

// wordsOfFlag returns the arguments that give a flag its present value.
func wordsOfFlag(f *pflag.Flag) (words []string) {
	name := "--" + f.Name
	if list, ok := f.Value.(pflag.SliceValue); ok {
		for _, value := range list.GetSlice() {
			words = append(words, name, value)
		}
		return words
	}
	switch value := f.Value.String(); f.NoOptDefVal {
	case "":
		return []string{name, value}
	case value:
		return []string{name}
	default:
		return []string{name + "=" + value}
	}
}

// freeFolderBeside returns a path that does not exist yet, such as runs/a-2 for runs/a.
func freeFolderBeside(dir string) string {
	dir = filepath.Clean(dir)
	if name := filepath.Base(dir); name == "." || name == ".." {
		if absolute, err := filepath.Abs(dir); err == nil {
			dir = absolute
		}
	}
	for number := 2; ; number++ {
		free := dir + "-" + strconv.Itoa(number)
		if _, err := os.Lstat(free); err != nil {
			return free
		}
	}
}

// reuseArguments is like reuseCommand, for a call of play in Python.
func reuseArguments(dir, reuse string) string {
	arguments := fmt.Sprintf("out=%q", freeFolderBeside(dir))
	if reuse != "" {
		arguments = fmt.Sprintf("reuse=%q, %s", reuse, arguments)
	}
	return "call play with " + arguments
}
