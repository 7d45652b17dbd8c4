package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"focus/dataset"
	"focus/internal/task/filediff"
	"focus/rollout"
)

// changedFile is a file that a rollout has changed.
type changedFile struct {
	Path string
	// Kind is "new", "deleted", or empty.
	Kind           string
	Added, Removed int
	Lines          []diffLine
	// Missing says in words why there are no Lines.
	Missing string
}

// diffLine is a line of a unified diff, with its first character. Class is add, del, hunk or empty.
type diffLine struct{ Class, Text string }

// missingWords explains each reason of [rollout.FileDiff].Missing.
var missingWords = map[string]string{
	filediff.Binary:       "the file is binary",
	filediff.NotUTF8:      "the file is not UTF-8",
	filediff.LargeFile:    fmt.Sprintf("the file is larger than %d KiB", filediff.MaxFile>>10),
	filediff.LargePatch:   fmt.Sprintf("the diff is larger than %d KiB", filediff.MaxPatch>>10),
	filediff.RolloutLimit: fmt.Sprintf("the diffs of this rollout would exceed %d KiB", filediff.MaxRollout>>10),
	filediff.CommandLimit: fmt.Sprintf("more than %d MiB of long files have changed at once", filediff.MaxCompared>>20),
	filediff.ManyFiles:    fmt.Sprintf("more than %d files have changed", filediff.MaxFiles),
	filediff.NotAFile:     "the path is a link, a folder or a special file",
	filediff.Empty:        "the file is empty",
	filediff.SameContent:  "the content is the same; only the mode or the time has changed",
	filediff.Unreadable:   "the files could not be read",
}

// changesOfTurn returns the files that turn k of a row has changed, and how many more the row leaves out.
// A file that several commands of the turn have changed comes once for each.
func changesOfTurn(s *dataset.Sample, k int) (all []changedFile, more int) {
	files := s.Info.Turns[k].Files
	if files == nil {
		return nil, 0
	}
	diffs := diffsOf(s, k)
	for i, path := range slices.Concat(files.Written, files.Deleted) {
		first := len(all)
		for _, d := range diffs {
			if d.Path == path {
				all = append(all, changeOf(d))
			}
		}
		if len(all) == first {
			all = append(all, changedFile{Path: path, Missing: "the run did not record one"})
		}
		if i >= len(files.Written) {
			all[len(all)-1].Kind = "deleted"
		}
	}
	return all, files.More
}

// changesOfProgram returns the files that an agent program has changed. s is the last row of its rollout.
func changesOfProgram(s *dataset.Sample) (all []changedFile) {
	for _, d := range diffsOf(s, dataset.NoTurn) {
		all = append(all, changeOf(d))
	}
	return all
}

func diffsOf(s *dataset.Sample, turn int) (diffs []rollout.FileDiff) {
	if s.Info.Volatile == nil {
		return nil
	}
	for _, d := range s.Info.Volatile.Diffs {
		if d.Turn == turn {
			diffs = append(diffs, d.FileDiff)
		}
	}
	return diffs
}

func changeOf(d rollout.FileDiff) changedFile {
	c := changedFile{Path: d.Path, Missing: cmp.Or(missingWords[d.Missing], d.Missing)}
	oldName, rest, _ := strings.Cut(d.Patch, "\n")
	newName, hunks, _ := strings.Cut(rest, "\n")
	if oldName == "--- /dev/null" {
		c.Kind = "new"
	}
	if newName == "+++ /dev/null" {
		c.Kind = "deleted"
	}
	for line := range strings.Lines(hunks) {
		l := diffLine{Text: visible(strings.TrimSuffix(line, "\n"))}
		switch line[0] {
		case '+':
			l.Class = "add"
			c.Added++
		case '-':
			l.Class = "del"
			c.Removed++
		case '@', '\\':
			l.Class = "hunk"
		}
		c.Lines = append(c.Lines, l)
	}
	return c
}
