package weights

import (
	"cmp"
	"crypto/rand"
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

const markLength = 12

var marked = regexp.MustCompile(`(?s)^(.*)~([A-Z2-7]{12})(~trained)?$`)

// NewMark returns a random mark for a [Label], which no server has yet.
func NewMark() string { return rand.Text()[:markLength] }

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
