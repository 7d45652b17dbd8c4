package taskfile

import (
	"slices"

	"focus/dataset/taskfile/internal/jsontext"
	"focus/internal/fault/notice"
)

// Infinities returns a warning for each column in which an infinite number was read as null. It covers the same
// rows as [Set.Notes].
func (s *Set) Infinities() []string { return s.notes.infinities.Texts() }

// noteInfinities warns about each column of a row in which Infinity is read as null. written is the row as its file has
// it. NaN gets no warning, because pandas writes it for a missing value.
func (r *row) noteInfinities(written string) {
	for _, column := range slices.Compact(jsontext.InfiniteMembers(written)) {
		text := "Infinity in the column " + column + ` is read as null, unless both the tasks and the code are Python objects; store a large number or the text "inf"`
		r.notes.infinities.WarnAbout(notice.TaskInfinity, text, r.origin+": "+text)
	}
}
