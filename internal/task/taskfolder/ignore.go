package taskfolder

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
)

// ignoreFile has the files of tests and solution that Harbor does not copy, in the syntax of .gitignore.
const ignoreFile = ".harborignore"

// ignoreRule is a line of an [ignoreFile].
type ignoreRule struct {
	// pattern is for doublestar, and matches a path below the folder of the file.
	pattern            string
	keeps, onlyFolders bool
	// contents says that the line is like a/**. Then pattern matches the folder a.
	contents bool
}

// The ways in which a rule matches. A closer match wins over a later line. This is where GitIgnoreSpec of
// pathspec 1.1, which Harbor uses, differs from git: after a/**, the line !a/b keeps nothing.
const (
	noMatch = iota
	matchOfFolder
	directMatch
)

func (r ignoreRule) match(name string, kind fs.FileMode) int {
	folder := name
	if !kind.IsDir() {
		folder = path.Dir(name)
	}
	matchesFile := !kind.IsDir() && !r.onlyFolders && !r.contents && doublestar.MatchUnvalidated(r.pattern, name)
	if matchesFile || r.contents && r.pattern == "" {
		return directMatch
	}
	for folder != "." && !doublestar.MatchUnvalidated(r.pattern, folder) {
		folder = path.Dir(folder)
	}
	switch {
	case folder == ".":
		return noMatch
	case r.contents:
		return directMatch
	}
	return matchOfFolder
}

// doublestar gives braces a meaning, and git does not.
var escapeBraces = strings.NewReplacer(`\\`, `\\`, `\{`, `\{`, `\}`, `\}`, "{", `\{`, "}", `\}`)

func parseIgnoreRules(text string) (rules []ignoreRule) {
	for line := range strings.SplitSeq(text, "\n") {
		pattern := strings.TrimRight(line, " \t\r")
		if strings.HasSuffix(pattern, `\`) && pattern != line {
			pattern += " "
		}
		if pattern == "" || pattern[0] == '#' {
			continue
		}
		var r ignoreRule
		pattern, r.keeps = strings.CutPrefix(pattern, "!")
		pattern, r.onlyFolders = strings.CutSuffix(pattern, "/")
		if !r.onlyFolders && slices.Contains([]string{"*", "**", "**/*"}, pattern) {
			pattern = "/**"
		}
		if !strings.Contains(pattern, "/") {
			pattern = "**/" + pattern
		}
		pattern, r.contents = strings.CutSuffix(pattern, "/**")
		r.contents = r.contents && !r.onlyFolders
		r.pattern = escapeBraces.Replace(strings.TrimPrefix(pattern, "/"))
		rules = append(rules, r)
	}
	return rules
}

// ignoreRules has the rules of each folder.
type ignoreRules map[string][]ignoreRule

// excludes reports whether the rules leave out a path, or a folder above it.
func (rules ignoreRules) excludes(name string, kind fs.FileMode) bool {
	dir := path.Dir(name)
	if dir == "." {
		return false
	}
	if path.Base(name) == ignoreFile || rules.excludes(dir, fs.ModeDir) {
		return true
	}
	// The nearest file with a matching line decides.
	for ; dir != "."; dir = path.Dir(dir) {
		closest := noMatch
		var keeps bool
		for _, r := range slices.Backward(rules[dir]) {
			if match := r.match(name[len(dir)+1:], kind); match > closest {
				closest = match
				keeps = r.keeps
			}
		}
		if closest != noMatch {
			return !keeps
		}
	}
	return false
}

// withoutIgnored follows TaskFileFilter in harbor/models/task/file_filter.py of Harbor 0.32.0.
func withoutIgnored(all tree, files []file) (tree, error) {
	inScope := func(name string) bool {
		return strings.HasPrefix(name, "tests/") || strings.HasPrefix(name, "solution/")
	}
	rules := ignoreRules{}
	for name := range all {
		if path.Base(name) != ignoreFile || !inScope(name) {
			continue
		}
		text, err := Text(all, name)
		if err != nil {
			return nil, err
		}
		rules[path.Dir(name)] = parseIgnoreRules(text)
	}
	if len(rules) == 0 {
		return all, nil
	}
	ignored := map[string]bool{}
	for name, f := range all {
		target := name
		kind := f.Mode()
		if f.isLink() {
			// A link is left out with its target, and one to a folder counts as a folder.
			target = path.Join(path.Dir(name), f.link)
			if info, err := fs.Stat(all, name); err == nil {
				kind = info.Mode()
			}
		}
		ignored[name] = inScope(name) && (rules.excludes(name, kind) || inScope(target) && rules.excludes(target, kind))
	}
	if ignored["tests/test.sh"] {
		return nil, fmt.Errorf("%s leaves out tests/test.sh, without which the task has no verifier", ignoreFile)
	}
	return newTree(slices.DeleteFunc(slices.Clone(files), func(f file) bool { return ignored[f.path] })), nil
}
