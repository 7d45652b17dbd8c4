package job

import (
	"cmp"
	"context"
	"errors"
)

// CheckRows reads every row of a source, and asks the environment and the rewards whether they can
// use it. It calls bad for each row that would stop the job, and returns the number of all rows. It
// uses no policy, so it does not know which prompts are too long.
func (p *Plan) CheckRows(ctx context.Context, warn func(string), bad func(error)) (rows int, err error) {
	ctx = p.hiding(ctx)
	l, d := p.newLive(ctx)
	defer func() { err = p.named(errors.Join(err, l.Close())) }()
	if err := l.addSource(p, d); err != nil {
		return 0, err
	}
	s := l.Sources[0]
	if err := l.openParts(ctx, s, d); err != nil {
		return 0, err
	}
	for row := range s.Tasks.Len() {
		t, err := s.task(row, 0)
		if err == nil {
			err = cmp.Or(s.playable(ctx, t), s.scorable(t))
		}
		switch {
		case ctx.Err() != nil:
			return 0, ctx.Err()
		case err == nil:
		case outage(err):
			return 0, err
		default:
			bad(err)
		}
	}
	for _, note := range l.taskNotes() {
		warn(note)
	}
	return s.Tasks.Len(), nil
}
