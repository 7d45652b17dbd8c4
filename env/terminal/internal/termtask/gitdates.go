package termtask

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"focus/internal/sandbox"
)

// gitDatesFile has a line for each call of git in a setup, with its time in seconds.
const gitDatesFile = "/.focus/git-dates"

// datedGit is shell code that goes before a setup, on its first line, and fixes the dates of git's commits. The n-th
// call of git gets the n-th date of a list, or else the real time. One date for all calls would change a task whose
// setup sleeps between two commits to give them an order.
const datedGit = `if command -v git >/dev/null; then git() { ` +
	`local -a __done __dates=(%s); local __date; mapfile -t __done <` + gitDatesFile + `; ` +
	`printf -v __date '%%(%%s %%z)T' "${__dates[${#__done[@]}]:--1}"; echo "${__date%% *}" >>` + gitDatesFile + `; ` +
	`GIT_AUTHOR_DATE=${GIT_AUTHOR_DATE:-$__date} GIT_COMMITTER_DATE=${GIT_COMMITTER_DATE:-$__date} command git "$@"; }; fi; `

// WithGitDates returns a task whose setup records when it calls git, for [GitDates]. With the dates of an earlier
// sandbox, its commits get the hashes that they had there. Only the setup of a simple row is changed.
func (t *Task) WithGitDates(dates []int64) *Task {
	if t.Kind != Row || t.setUpScript == "" {
		return t
	}
	script := fmt.Sprintf(datedGit, strings.Trim(fmt.Sprint(dates), "[]")) + t.setUpScript
	dated := *t
	dated.setUp = func(ctx context.Context, box *sandbox.Box) error {
		if err := box.Put(ctx, gitDatesFile, 0o666, nil); err != nil {
			return err
		}
		_, err := mustRun(ctx, box, "setup", bash(script, setUpTimeout))
		return err
	}
	return &dated
}

// GitDates returns the times at which the setup has called git in a sandbox. The task must come from
// [Task.WithGitDates].
func GitDates(ctx context.Context, box *sandbox.Box) (dates []int64, err error) {
	text, err := box.Get(ctx, gitDatesFile, 1<<20)
	if errors.Is(err, sandbox.ErrRefused) {
		return nil, nil // the setup has recorded no dates, so it takes the real time if it runs again
	}
	for line := range strings.FieldsSeq(string(text)) {
		if date, err := strconv.ParseInt(line, 10, 64); err == nil {
			dates = append(dates, date)
		}
	}
	return dates, err
}
