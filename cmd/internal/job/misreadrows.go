package job

import (
	"context"
	"slices"
	"strings"

	"focus/dataset/taskfile"
	"focus/internal/fault/notice"
)

// gatherFromTasks copies the guesses and the mistakes of a dataset into a channel.
func (p *Plan) gatherFromTasks(set *taskfile.Set, channel *notice.Channel) {
	// The notes are read first, so that a mistake which arrives between the two reads does not count as a guess.
	guesses := set.Notes()
	for _, m := range set.Mistakes() {
		if p.isCertain(m) {
			channel.WarnAbout(notice.TaskMisread, m.Kind, m.Text)
			guesses = slices.DeleteFunc(guesses, func(text string) bool { return text == m.Text })
		}
	}
	channel.WarnEach(notice.TaskGuess, guesses...)
}

// isCertain reports whether a mistake holds whatever the user's code does. An environment or a program can show the
// model a column that the prompt lacks.
func (p *Plan) isCertain(m taskfile.Mistake) bool { return m.Unseen == nil || p.singleReply() }

// refuseMisread stops the job if a row that was read so far gives a wrong task. Call it before that row is played.
func (s *Source) refuseMisread(ctx context.Context, tasks TaskSet) error {
	set, ok := tasks.(*taskfile.Set)
	if !ok {
		return nil
	}
	for _, m := range set.Mistakes() {
		if s.Plan.isCertain(m) {
			s.Plan.Warnings.WarnAbout(notice.TaskMisread, m.Kind, m.Text)
			continue
		}
		if _, checked := s.unseenChecked.Load(m.Kind); checked {
			continue
		}
		unread, err := s.unreadOf(ctx, m.Unseen)
		if err != nil {
			return err
		}
		if unread != nil {
			s.Plan.Warnings.WarnAbout(notice.TaskMisread, m.Kind, m.Text+". The environment does not read "+strings.Join(unread, " or ")+" either")
		}
		s.unseenChecked.Store(m.Kind, true)
	}
	return nil
}

// unreadOf returns those of the columns that cannot reach the model through the environment or the player.
func (s *Source) unreadOf(ctx context.Context, columns []string) (unread []string, _ error) {
	can := s.Env.Abilities()
	// A program gets the row. So does a service or an environment in Go, which need not say what it reads.
	if s.Plan.hasProgram() || can.ReadsColumn == nil {
		return nil, nil
	}
	for _, column := range columns {
		read, err := can.ReadsColumn(ctx, column)
		if err != nil {
			return nil, err
		}
		if !read {
			unread = append(unread, column)
		}
	}
	return unread, nil
}
