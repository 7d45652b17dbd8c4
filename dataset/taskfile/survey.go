package taskfile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"focus/dataset/taskfile/internal/jsontext"
)

// surveyRows is the most rows that are read when a data set is opened, so that their warnings are known at the start.
const surveyRows = 1000

// survey reads the first rows to collect their warnings. It returns an error if the job names a column that no row has.
func (s *Set) survey(ctx context.Context) error {
	tasks := s.readFirstRows()
	var named []Part
	for _, column := range s.config.Columns.pictureNames() {
		named = append(named, Part{"columns.pictures", column})
	}
	if tasks == 0 {
		// No row has become a task. The first row's own error says more than a check of names, unless the job has
		// misnamed a column of images.
		return s.checkNames(ctx, named)
	}
	for _, part := range s.config.Columns.Parts()[1:] { // skip the prompt, because a row without it is refused anyway
		named = append(named, Part{"columns." + part.Name, part.Column})
	}
	for _, column := range s.config.JSONColumns {
		named = append(named, Part{"json_columns", column})
	}
	if s.config.Choices != noChoices {
		named = append(named, Part{"choices", s.config.Choices})
	}
	return s.checkNames(ctx, named)
}

// readFirstRows turns the first rows into tasks, to learn about their tools and images. It returns how many of them
// have become tasks.
func (s *Set) readFirstRows() (tasks int) {
	s.row.surveying = true
	cost := 0
	look := func(i int) {
		t, from, err := s.outline(i)
		if err != nil {
			return
		}
		tasks++
		cost += s.row.pictureCost(t)
		s.hasTools = s.hasTools || len(t.Tools) > 0
		if from.Pictures != "" {
			s.withPictures = append(s.withPictures, i)
			s.row.setHasPictures = true
		}
	}
	for s.firstRows < min(s.Len(), surveyRows) && cost < firstPictures {
		look(s.firstRows)
		s.firstRows++
	}
	if s.firstBase64 >= s.firstRows && s.firstBase64 > 0 {
		look(s.firstBase64)
	}
	s.row.surveying = false
	// Change the fingerprint: the same rows are other tasks with their images than without them, so a run must not be
	// resumed with the other kind.
	if s.row.setHasPictures {
		s.fingerprint = jsontext.Chain(s.fingerprint, 1)
	}
	return tasks
}

// checkNames returns an error for each key of the job that names a column which no row has.
func (s *Set) checkNames(ctx context.Context, named []Part) error {
	// A row may lack its truth. So without this check, "anwser" in tasks.columns.truth would leave
	// every task without one, and no row would be refused.
	var errs []error
	for _, key := range named {
		if key.Column != "" && !s.someRowHas(ctx, key.Column) {
			errs = append(errs, fmt.Errorf("tasks.%s: no row has %q; the columns are %s", key.Name, key.Column, listed(s.columns)))
		}
	}
	return cmp.Or(ctx.Err(), errors.Join(errs...))
}

// someRowHas reports whether any row has a column, or a value at a dotted path into a column.
func (s *Set) someRowHas(ctx context.Context, name string) bool {
	isColumn := among(s.columns)
	if isColumn(name) {
		return true
	}
	if head, _, _ := strings.Cut(name, "."); !isColumn(head) {
		return false
	}
	for i := 0; i < s.Len() && ctx.Err() == nil; i++ {
		if s.seek(i) == nil && s.row.get(name).Exists() {
			return true
		}
	}
	return false
}
