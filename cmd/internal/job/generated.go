package job

import (
	"context"

	"focus/internal/batch/wiring"
	"focus/rollout"
)

// maxListed is the largest number of tasks made by an environment that a job keeps in memory. In a larger job, each
// task is made once at the start and again when it is played.
const maxListed = 2048

// generated is a TaskSet that makes a task when it is asked for.
type generated struct {
	count       int
	task        func(i int) rollout.Task
	fingerprint string
	hasTools    bool
}

// generate returns a TaskSet that keeps no task in memory. It makes each task once, to compute the fingerprint and to
// see whether any task declares tools.
func generate(ctx context.Context, count int, task func(i int) rollout.Task) (TaskSet, error) {
	g := &generated{count: count, task: task}
	g.fingerprint = wiring.HashOf(func(yield func(rollout.Task) bool) {
		for i := 0; i < count && ctx.Err() == nil; i++ {
			t := task(i)
			g.hasTools = g.hasTools || len(t.Tools) > 0
			if !yield(t) {
				return
			}
		}
	})
	return g, ctx.Err()
}

func (g *generated) Len() int                         { return g.count }
func (g *generated) Task(i int) (rollout.Task, error) { return g.task(i), nil }
func (g *generated) Fingerprint() string              { return g.fingerprint }
func (g *generated) HasTools() bool                   { return g.hasTools }
