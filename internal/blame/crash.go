package blame

import (
	"regexp"
	"slices"
	"strings"
)

// Crash is the bad end of a program that has used the replies of the policy. Its rules are those of
// env/python/focus_worker/blame.py, for an error that is known only by its text.
type Crash struct {
	// Stderr is the end of its standard error, and Code its exit code.
	Stderr string
	Code   int
	// Said is all that the policy has written, also the arguments of its calls.
	Said string
	// OfJob reports whether a file of code is one that the policy cannot have written.
	OfJob func(file string) bool
	// Begins reports whether the program's own stack can begin in a file. Another stack is that of a process which
	// a tool has started.
	Begins func(file string) bool
	// Source returns the text of a file of the job, and for "" that of the command with its scripts.
	Source func(file string) string
	// Python says that the command is Python itself, and Inline that its code is an argument, as in `python -c`.
	Python, Inline bool
}

// Finding is what the final error of a program proves.
type Finding struct {
	// Verdict is Outage, Job or Policy.
	Verdict Verdict
	// Error is the line that proves a verdict other than Policy.
	Error string
	// Program says that what the job lacks is a program, and not a package.
	Program bool
}

var (
	colours = regexp.MustCompile(`\x1b\[[\d;]*m`)
	// installed matches a program that is installed. Another path, such as ./a.out, can be missing because the
	// model's code does not compile.
	installed = regexp.MustCompile(`^([^/]+|/(.+/)?bin/[^/]+)$`)
	// notFound matches the last line of bash or dash about a missing program.
	notFound = regexp.MustCompile(`^(\S+): (?:line )?\d+: (?:exec: )?(\S+): (?:command )?not found$`)
)

// Find reads the final error of a program in Python, Node.js or a shell. Any other text proves nothing, so the
// policy can be its cause, as when the program exits with "cannot parse the reply".
func (c Crash) Find() Finding {
	lines := strings.Split(strings.TrimSpace(colours.ReplaceAllString(c.Stderr, "")), "\n")
	for _, find := range []func([]string) Finding{c.inPython, c.inNode, c.inShell} {
		found := find(lines)
		// An error can quote a reply, and a reply can look like a whole traceback.
		if found.Verdict != "" && !strings.Contains(c.Said, found.Error) {
			return found
		}
	}
	return Finding{Verdict: Policy}
}

func (c Crash) inShell(lines []string) Finding {
	const commandNotFound = 127
	m := notFound.FindStringSubmatch(lines[len(lines)-1])
	if c.Code != commandNotFound || m == nil || c.policyNames(m[2]) || !hasWord(c.Source(""), m[2]) {
		return Finding{}
	}
	return Finding{Verdict: Job, Error: m[0], Program: true}
}

// policyNames reports whether the policy can have chosen a missing program. It could otherwise stop the job
// whenever it likes.
func (c Crash) policyNames(program string) bool {
	return !installed.MatchString(program) || hasWord(c.Said, program)
}

// quotedIn reports whether one of the files has a name as a constant.
func (c Crash) quotedIn(files []string, name string) bool {
	constant := regexp.MustCompile("[\"'`]" + regexp.QuoteMeta(name) + "[\"'`/]")
	return slices.ContainsFunc(files, func(file string) bool { return constant.MatchString(c.Source(file)) })
}

func hasWord(text, word string) bool {
	return regexp.MustCompile(`(^|\W)` + regexp.QuoteMeta(word) + `($|\W)`).MatchString(text)
}
