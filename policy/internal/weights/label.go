package weights

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"regexp"
	"strings"
)

// Label is the version name that a server reports for its weights. A server forgets its label when it restarts, so a
// random mark in the label shows that the process is still the one that got the mark. Its text is
// NAME[~MARK[~trained]].
type Label struct {
	// Name is empty for weights without a name.
	Name, Mark string
	// Trained says that a training has changed the weights, or may have.
	Trained bool
}

// A mark has markLength characters. In one of [Files], only the first randomLength are random.
const (
	markLength   = 12
	randomLength = 8
)

var marked = regexp.MustCompile(`(?s)^(.*)~([A-Z2-7]{12})(~trained)?$`)

// NewMark returns a random mark for a [Label], which no server has yet.
func NewMark() string { return rand.Text()[:markLength] }

// Files is a text that differs between any two checkpoints, also between two that were in one folder. It is empty if
// the files are not known.
type Files string

// NewMark returns a new mark for a server that has loaded these files. Other jobs can recognise the files in it.
func (f Files) NewMark() string { return f.mark(rand.Text()[:randomLength]) }

// Marked reports whether a label has a mark from [Files.NewMark]. That is no proof of a server's weights, because it is
// written after the load, and the server may have restarted in between.
func (f Files) Marked(l Label) bool {
	return f != "" && len(l.Mark) == markLength && l.Mark == f.mark(l.Mark[:randomLength])
}

func (f Files) mark(random string) string {
	sum := sha256.Sum256([]byte(random + string(f)))
	return random + base32.StdEncoding.EncodeToString(sum[:])[:markLength-randomLength]
}

// ParseLabel reads the text of a label.
func ParseLabel(text string) Label {
	l := Label{Name: text}
	if strings.Contains(text, "~") {
		if m := marked.FindStringSubmatch(text); m != nil {
			l = Label{m[1], m[2], m[3] != ""}
		}
	}
	if l.Name == "default" {
		l.Name = ""
	}
	return l
}

func (l Label) String() string {
	text := cmp.Or(l.Name, "default")
	if l.Mark != "" {
		text += "~" + l.Mark
	}
	if l.Trained {
		text += "~trained"
	}
	return text
}
