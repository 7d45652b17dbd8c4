package blame

import (
	"strings"

	"focus/internal/text/lazyregexp"
)

// missingText matches a missing package in Python and Node, and captures its name.
var missingText = lazyregexp.New(`(?:No module named|cannot import name|Cannot find (?:module|package)) \\?['"]([^'"\\]+)`)

// programText matches a missing program in Go and Node, and captures its name. Python is left out,
// because it has the same text for a missing program as for any missing file.
var programText = lazyregexp.New(`(?:exec: \\?"|spawn(?:Sync)? )([\w.+-]+)(?:\\?": executable file not found| ENOENT)`)

// nameText matches the whole error of a tool in Python that lacks a name, and captures the name.
var nameText = lazyregexp.New(`^"?(?:Error (?:executing|calling) tool \S+: )*(?:NameError(?:: |\(\\?"))?name '(\w+)' is not defined(?:\\?"\))?"?$`)

// OfText returns who caused an error that another program reports as text: Outage, Job or Policy.
func (o Outages) OfText(text string, m Model) Verdict { return o.FindInText(text, m).Verdict }

// FindInText is like [Outages.Find], for an error that another program reports as text.
func (o Outages) FindInText(text string, m Model) Finding {
	e := Evidence{Text: text}
	if found := programText.FindStringSubmatch(text); found != nil {
		e.MissingProgram = found[1]
	}
	// An action with any import is to blame: "import sympy" can fail with "No module named 'mpmath'".
	if found := missingText.FindStringSubmatch(text); found != nil {
		e.MissingPackage = !m.wrote(found[1]) && !m.wrote("import ")
	}
	// A text does not show whose code has chosen an address. So the arguments count only for the weak rows of the table.
	if r := ruleFor(e.withStatus(m), m); !r.weak {
		m.Arguments = nil
	}
	return o.Find([]Evidence{e}, m)
}

// MissingName returns the name that a tool's own code lacks, or "". The tool has reported its error as text. A name that
// is anywhere in the conversation proves nothing, because the tool may have run code of the model.
func MissingName(text, conversation string) string {
	found := nameText.FindStringSubmatch(text)
	if found == nil || strings.Contains(conversation, found[1]) {
		return ""
	}
	return found[1]
}
