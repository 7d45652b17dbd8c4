package taskfile

import (
	"slices"
	"sync"

	"focus/internal/fault/notice"
)

// Mistake is a note that says that a task is wrong, such as a question without its passage.
type Mistake struct {
	// Text is as in [Set.Notes], and Kind is that text without the place of the row.
	Text, Kind string
	// Unseen has the columns that the prompt lacks, if that is the mistake. It is none if an environment shows them.
	Unseen []string
	// HasTemplate says that the prompt has a chat template already. That is no mistake if the policy adds none.
	HasTemplate bool
}

// Mistakes returns those of the [Set.Notes] that make a task wrong. New ones are added at the end.
func (s *Set) Mistakes() []Mistake {
	s.notes.mu.Lock()
	defer s.notes.mu.Unlock()
	return slices.Clone(s.notes.mistakes)
}

// maxMistakes bounds the mistakes of a data set, because each row can name other columns.
const maxMistakes = 50

// notes has the warnings about a data set, including the warnings about guesses.
type notes struct {
	channel notice.Channel

	mu       sync.Mutex
	mistakes []Mistake
}

// add records a warning, with the first place where it applies.
func (n *notes) add(place, text string) { n.channel.WarnAbout(notice.TaskGuess, text, place+": "+text) }

// addMistake is [notes.add] for a [Mistake], and sets its Text.
func (n *notes) addMistake(place string, m Mistake) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.mistakes) < maxMistakes && !slices.ContainsFunc(n.mistakes, func(old Mistake) bool { return old.Kind == m.Kind }) {
		m.Text = place + ": " + m.Kind
		n.mistakes = append(n.mistakes, m)
		n.add(place, m.Kind)
	}
}

func (n *notes) about(place string) func(string) { return func(text string) { n.add(place, text) } }

func (n *notes) all() []string { return n.channel.Texts() }
