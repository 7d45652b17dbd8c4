package blame

import (
	"regexp"
	"slices"
	"strings"

	"focus/internal/text/lazyregexp"
)

// Crash is the bad end of a program that has used the replies of the policy. It reads the evidence
// that the Python worker would report, from an error that is known only by its text.
type Crash struct {
	// Stderr is the end of its standard error, and Code its exit code.
	Stderr string
	Code   int
	// OfJob reports whether a file of code is one that the policy cannot have written.
	OfJob func(file string) bool
	// Begins reports whether the program's own stack can begin in a file. Any other stack belongs to a process that a
	// tool has started.
	Begins func(file string) bool
	// Source returns the text of a file of the job, and for "" the text of the command with its scripts.
	Source func(file string) string
	// Python says that the command is Python itself, and Inline that its code is an argument, as in `python -c`.
	Python, Inline bool
}

var (
	colours = lazyregexp.New(`\x1b\[[\d;]*m`)
	// notFound matches the last line of bash or dash about a missing program.
	notFound = lazyregexp.New(`^(\S+): (?:line )?\d+: (?:exec: )?(\S+): (?:command )?not found$`)
)

// Find reads the final error of a program in Python, Node.js or a shell. Any other text proves nothing, so the
// policy can be its cause, as when the program exits with "cannot parse the reply".
func (c Crash) Find(o Outages, m Model) Finding {
	lines := strings.Split(strings.TrimSpace(colours.ReplaceAllString(c.Stderr, "")), "\n")
	chain := c.inPython(lines)
	if len(chain) == 0 {
		chain = c.inNode(lines)
	}
	found := o.Find(append(chain, c.inShell(lines)), m)
	// An error can quote a reply, and a reply can look like a whole traceback.
	if strings.Contains(m.Said, found.Error) {
		return Finding{Verdict: Policy}
	}
	return found
}

// inShell reads the last line, which is all that is known of a program in another language.
func (c Crash) inShell(lines []string) Evidence {
	const commandNotFound = 127
	last := Evidence{Text: lines[len(lines)-1], printed: true}
	m := notFound.FindStringSubmatch(last.Text)
	if c.Code == commandNotFound && m != nil && hasWord(c.Source(""), m[2]) {
		last.MissingProgram = m[2]
	}
	return last
}

// quotedIn reports whether one of the files has a name as a constant.
func (c Crash) quotedIn(files []string, name string) bool {
	constant := regexp.MustCompile("[\"'`]" + regexp.QuoteMeta(name) + "[\"'`/]")
	return slices.ContainsFunc(files, func(file string) bool { return constant.MatchString(c.Source(file)) })
}
