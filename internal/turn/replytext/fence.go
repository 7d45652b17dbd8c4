package replytext

import "strings"

// Block is a fenced block.
type Block struct {
	// Language is in lower case, and empty if the fence names none.
	Language string
	// Code has the lines of the block, without the indentation of its fence.
	Code string
	// Closed is false for a last block whose fence never closes, as in a reply that was cut.
	Closed bool
}

// marker is a line with three or more backticks in a row, or one that begins with as many tildes.
type marker struct {
	// before is the text before the backticks, and info that after them, in lower case and without outer blanks.
	before, info string
	ticks        int
	tildes       bool
}

// markerIn returns the marker of a line. A line with more backticks after it has code within a sentence, and no marker.
func markerIn(line string) (m marker, ok bool) {
	if text := strings.TrimLeft(line, " \t"); strings.HasPrefix(text, "~~~") {
		info := strings.TrimLeft(text, "~")
		return marker{before: line[:len(line)-len(text)], info: strings.ToLower(strings.TrimSpace(info)), ticks: len(text) - len(info), tildes: true}, true
	}
	before, after, found := strings.Cut(line, "```")
	info := strings.TrimLeft(after, "`")
	if !found || strings.Contains(info, "`") {
		return m, false
	}
	return marker{before: before, info: strings.ToLower(strings.TrimSpace(info)), ticks: 3 + len(after) - len(info)}, true
}

// startsLine reports whether only blanks stand before the marker.
func (m marker) startsLine() bool { return strings.TrimSpace(m.before) == "" }

// FenceSyntax says which markers open and close a block.
type FenceSyntax struct {
	// opens reports whether a marker outside a block opens one, and which indentation the lines of that block lose.
	opens func(m marker) (language, indent string, ok bool)
	// nests returns 1 for a marker that opens a block within the block, -1 for one that closes a block, and else 0.
	nests func(opening, m marker) int
	// python says that the blocks have Python, so that text may follow a fence which is in no string.
	python bool
}

// CommandFences is the syntax for a shell. A command that is cut short would still run, so a block ends only where
// Markdown ends it. Unlike in Markdown, a marker with a language opens a block within the block: a command that
// writes a README with "```go" and "```" in it goes on after them.
var CommandFences = FenceSyntax{
	opens: func(m marker) (language, indent string, ok bool) {
		if words := strings.Fields(m.info); len(words) > 0 {
			language = words[0]
		}
		sentence := strings.TrimLeft(m.before, " \t")
		endsSentence := language != "" && !strings.Contains(sentence, "`") // as in "Let me look: ```bash"
		return language, strings.TrimSuffix(m.before, sentence), !m.tildes && (sentence == "" || endsSentence)
	},
	nests: func(opening, m marker) int {
		switch {
		case !m.startsLine() || m.ticks < opening.ticks:
			return 0
		case m.info != "":
			return 1
		}
		return -1
	},
}

// PythonFences is the syntax for a solution in Python. Backticks that were left in the code would be a SyntaxError and
// the reward 0, so any marker without a language ends the block, also the marker in "return x```".
var PythonFences = FenceSyntax{
	python: true,
	opens: func(m marker) (language, indent string, ok bool) {
		if m.tildes {
			// In a reply without any fence, indented tildes underline a heading of a docstring.
			return m.info, m.before, m.info != "" || m.before == ""
		}
		if m.startsLine() {
			return m.info, m.before, true
		}
		// "Here it is: ```python" and "<answer>```" open a block. A sentence that mentions "```json" must not hide
		// the solution after it.
		return m.info, "", pythonName.MatchString(m.info) || m.info == "" && endsWithTag.MatchString(m.before)
	},
	nests: func(opening, m marker) int {
		if m.tildes && len(m.before) > len(opening.before) {
			return 0
		}
		if m.info == "" {
			return -1
		}
		return 0
	},
}

// Blocks returns the blocks of a text, with "\n" at the end of their lines.
func (s FenceSyntax) Blocks(text string) (all []Block) {
	var (
		opening          marker
		language, indent string
		code             strings.Builder
		depth            int
		quote            string
	)
	for line := range strings.Lines(strings.ReplaceAll(text, "\r\n", "\n")) {
		m, isMarker := markerIn(line)
		if depth == 0 {
			var opens bool
			language, indent, opens = s.opens(m)
			if isMarker && opens {
				opening, depth = m, 1
				quote = ""
			}
			continue
		}
		if isMarker && m.tildes == opening.tildes {
			depth += s.nests(opening, m)
		}
		if s.python {
			if before, closes := closesBeforeText(opening, quote, line); closes {
				m.before = before
				depth = 0
			}
			quote = openQuote(quote, line)
		}
		if depth > 0 {
			code.WriteString(strings.TrimPrefix(line, indent))
			continue
		}
		if !m.startsLine() {
			code.WriteString(strings.TrimPrefix(m.before, indent))
		}
		all = append(all, Block{Language: language, Code: code.String(), Closed: true})
		code.Reset()
	}
	if depth > 0 {
		all = append(all, Block{Language: language, Code: code.String()})
	}
	return all
}
