package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"focus/dataset/taskfile"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// BadRow is a row of the dataset that [Plan.CheckRows] refuses.
type BadRow struct {
	Err error
	// Cause is the error without the details of the row, so that rows with the same fault have the same Cause.
	Cause string
}

// rowDetails matches the parts of an error message that differ from row to row: quoted texts, paths, hashes, and
// numbers other than the rewards 0 and 1.
var rowDetails = regexp.MustCompile(`"[^"]*"|\S*/\S*[^\s:,]|\b[0-9a-f]{12,}\b|\b(?:line|test|row) \d+|\b(?:\d[\d.]*\d|[2-9])\b`)

// causeOf returns the first line of an error, without what names the row.
func causeOf(err error, t rollout.Task) string {
	text := err.Error()
	if bad, ok := errors.AsType[*taskfile.RowError](err); ok {
		text = bad.Reason
	}
	if t.Origin != "" {
		text = strings.ReplaceAll(text, t.Origin+": ", "")
		text = strings.ReplaceAll(text, "task "+string(t.ID)+": ", "")
		text = strings.ReplaceAll(text, "task "+string(t.ID)+" ", "the task ")
	}
	text, _, _ = strings.Cut(text, "\n")
	text = strings.TrimSuffix(text, ":")
	// What follows a third colon is a detail, such as the message of an exception.
	parts := strings.SplitN(rowDetails.ReplaceAllString(text, "…"), ": ", 4)
	return strings.Join(parts[:min(len(parts), 3)], ": ")
}

// ErrUnchecked says that [Plan.CheckRows] has reached the last row, but an outage has kept it from checking some.
var ErrUnchecked = errors.New("neither good nor bad, because of an outage")

// maxOutagesInARow is the number of consecutive rows with an outage after which [Plan.CheckRows] gives up. A shorter
// series can come from tasks that download from a site which is gone.
const maxOutagesInARow = 5

// RowChecks chooses the optional checks of [Plan.CheckRows].
type RowChecks struct {
	// Hacks makes a row bad if a known reward hack gets a reward.
	Hacks bool
}

// CheckRows reads every row of a source, and asks the environment and the rewards whether they can
// use it. It calls bad for each row that would stop the job or fails with its reference solution, and good for
// the others. It returns the number of all rows. It uses no policy, so it does not know which prompts are too long.
func (p *Plan) CheckRows(ctx context.Context, checks RowChecks, bad func(BadRow), good func(row []byte) error) (rows int, err error) {
	ctx = p.Hiding(ctx)
	l, d := p.newLive(ctx)
	defer func() {
		l.Gather()
		// Without a policy, nothing decides whether a chat template in the rows is one too many.
		for _, s := range l.Sources {
			if set, ok := s.Tasks.(*taskfile.Set); ok && set != nil {
				p.Warnings.WarnEach(notice.TaskGuess, p.gatherFromTasks(set, p.Warnings)...)
			}
		}
		err = p.withSourceName(errors.Join(err, l.Close()))
	}()
	if err := l.addSource(p, d); err != nil {
		return 0, err
	}
	s := l.Sources[0]
	if err := l.openParts(ctx, s, d); err != nil {
		return 0, err
	}
	var withoutSolution, wrongSolution, withoutHacks int
	var outages []error
	inARow := 0
	for row := range s.Tasks.Len() {
		t, err := s.task(row, 0)
		if err == nil {
			err = cmp.Or(s.playable(ctx, t), s.scorable(t))
		}
		noSolution := false
		if err == nil {
			s.foreseeUnusedReward(t)
			noSolution, err = s.checkSolution(ctx, t)
			if err == nil && checks.Hacks {
				var played bool
				played, err = s.checkHacks(ctx, t)
				if !played {
					withoutHacks++
				}
			}
			if err != nil && !isOutage(err) {
				wrongSolution++
			}
		}
		if noSolution {
			withoutSolution++
		}
		inARow++
		if !isOutage(err) {
			inARow = 0
		}
		switch {
		case ctx.Err() != nil:
			return 0, ctx.Err()
		case err == nil:
			if err := p.useRow(s.Tasks, row, t.OriginalRow(), good); err != nil {
				return 0, err
			}
		case inARow == maxOutagesInARow:
			return 0, err
		case isOutage(err):
			outages = append(outages, err)
			p.Warnings.WarnEach(notice.TaskUnchecked, "not checked: "+err.Error())
		default:
			bad(BadRow{Err: err, Cause: causeOf(err, t)})
		}
	}
	if withoutSolution > 0 {
		p.Warnings.WarnEach(notice.TaskUnchecked, fmt.Sprintf("%d tasks have no reference solution, so nothing shows that they can be solved", withoutSolution))
	}
	if withoutHacks > 0 {
		p.Warnings.WarnEach(notice.TaskUnchecked, fmt.Sprintf("no hack was tried against %d tasks: the known hacks fit only the reward tests, and terminal tasks that ask for a Python file and are no SWE rows", withoutHacks))
	}
	if wrongSolution > 0 && p.Config.Tasks.SkipBadRows {
		p.Warnings.WarnEach(notice.TaskUnchecked, fmt.Sprintf("tasks.skip_bad_rows runs no solution, so %d of the bad rows stay in the job. Take as its tasks what --check --jsonl prints", wrongSolution))
	}
	if len(outages) > 0 {
		return s.Tasks.Len(), fmt.Errorf("%d of the rows are %w. The first: %w", len(outages), ErrUnchecked, outages[0])
	}
	return s.Tasks.Len(), nil
}
