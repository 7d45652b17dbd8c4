package program

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// gitDates has the times that git writes in a rollout, in Unix seconds. They are a part of each commit's hash, and of
// the logs in .git, so a branch needs the same times as its parent.
type gitDates struct {
	// Setup has the time of each call of git in the task's setup.
	Setup []int64 `json:",omitempty"`
	// Program is when the program has started in the first rollout of the tree. Git writes this time for all that the
	// program does.
	Program int64 `json:",omitempty"`
}

// gitDatesOf returns the dates that a branch inherits. They are empty at the root.
func gitDatesOf(from *branchPoint) gitDates {
	if from == nil {
		return gitDates{}
	}
	return from.Git
}

// afterSetup returns the dates of a rollout whose setup has ended. A rollout from the root takes now as the time of its
// program.
//
// The real time is taken, and no constant. With a date in the past, a commit would be older than its parent, a test
// with `git log --since=1.hour` would miss it, and `git gc` would expire its entry in the reflog.
func (d gitDates) afterSetup(setup []int64, now time.Time) gitDates {
	d.Setup = setup
	if d.Program == 0 {
		d.Program = now.Unix()
	}
	return d
}

// variables returns the environment variables that give git the time of the program. It leaves out each variable that
// the task sets itself.
func (d gitDates) variables(ofTask []string) (env []string) {
	for _, name := range []string{"GIT_AUTHOR_DATE=", "GIT_COMMITTER_DATE="} {
		if !slices.ContainsFunc(ofTask, func(v string) bool { return strings.HasPrefix(v, name) }) {
			env = append(env, fmt.Sprint(name, d.Program, " +0000"))
		}
	}
	return env
}
