// Package filediff makes the diffs of files that a model has changed, within limits.
package filediff

import (
	"bytes"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/rogpeppe/go-internal/diff"
)

// Limits of diffs.
const (
	// MaxFile is the most bytes of a file that is compared.
	MaxFile = 512 << 10
	// MaxPatch is the most bytes of one diff, and MaxRollout of all diffs of a rollout.
	MaxPatch   = 32 << 10
	MaxRollout = 128 << 10
	// MaxFiles is the most files that are compared after one command.
	MaxFiles = 50
	// MaxCompared is the most bytes of long files that are compared after one command. It bounds the CPU time.
	// A file counts with its shorter version, and is long if that has more than MaxPatch bytes.
	MaxCompared = 2 << 20
)

// Reasons why a diff is missing. Rows store them.
const (
	Binary       = "binary"
	NotUTF8      = "not-utf8"
	LargeFile    = "large-file"
	LargePatch   = "large-patch"
	RolloutLimit = "rollout-limit"
	CommandLimit = "command-limit"
	ManyFiles    = "many-files"
	NotAFile     = "not-a-file"
	Empty        = "empty"
	SameContent  = "same-content"
	Unreadable   = "unreadable"
)

// Version is a file at one moment.
type Version struct {
	Exists  bool
	Content []byte
	// Missing says why the content was not read.
	Missing string
}

// Patch returns the unified diff of a file with an absolute path, or else the reason why there is none.
func Patch(path string, before, after Version) (patch, missing string) {
	for _, v := range []Version{after, before} {
		switch {
		case v.Missing != "":
			return "", v.Missing
		case bytes.IndexByte(v.Content, 0) >= 0:
			return "", Binary
		case !utf8.Valid(v.Content):
			// A row is JSON, which would replace these bytes, and the patch would no longer apply.
			return "", NotUTF8
		}
	}
	// A patch has at least the bytes that the file has gained or lost. This saves the comparison of long new files.
	if growth := len(after.Content) - len(before.Content); max(growth, -growth) > MaxPatch {
		return "", LargePatch
	}
	text := diff.Diff(header("a"+path, before), before.Content, header("b"+path, after), after.Content)
	// The first line is "diff a/… b/…", which neither patch nor git needs.
	_, text, _ = bytes.Cut(text, []byte("\n"))
	switch {
	case len(text) > MaxPatch:
		return "", LargePatch
	case len(text) > 0:
		return string(text), ""
	case before.Exists && after.Exists:
		return "", SameContent
	}
	return "", Empty
}

// header returns the name of a version in a patch. An unusual name is quoted as in C, which git and GNU patch read.
func header(name string, v Version) string {
	if !v.Exists {
		return "/dev/null"
	}
	var quoted strings.Builder
	for _, c := range []byte(name) {
		if c < ' ' || c > '~' || c == '"' || c == '\\' {
			fmt.Fprintf(&quoted, "\\%03o", c)
		} else {
			quoted.WriteByte(c)
		}
	}
	if quoted.Len() == len(name) && !strings.Contains(name, " ") {
		return name
	}
	return `"` + quoted.String() + `"`
}
