package blame

import "focus/internal/text/lazyregexp"

// missingText matches a missing package in Python and Node, and captures its name.
var missingText = lazyregexp.New(`(?:No module named|cannot import name|Cannot find (?:module|package)) \\?['"]([^'"\\]+)`)

// programText matches a missing program in Go and Node, and captures its name. Python is left out,
// because it has the same text for a missing program as for any missing file.
var programText = lazyregexp.New(`(?:exec: \\?"|spawn(?:Sync)? )([\w.+-]+)(?:\\?": executable file not found| ENOENT)`)

// OfText returns who caused an error that another program reports as text: Outage, Job or Policy.
func (o Outages) OfText(text string, m Model) Verdict {
	e := Evidence{Text: text}
	if found := programText.FindStringSubmatch(text); found != nil {
		e.MissingProgram = found[1]
	}
	// An action with any import is to blame: "import sympy" can fail with "No module named 'mpmath'".
	if found := missingText.FindStringSubmatch(text); found != nil {
		e.MissingPackage = !m.wrote(found[1]) && !m.wrote("import ")
	}
	return o.Find([]Evidence{e}, m).Verdict
}
