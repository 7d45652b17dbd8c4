package training

import (
	"context"
	"errors"
	"sync"

	"focus/cmd/internal/program"
)

// HandOut waits for the next rollout of a program that focus does not start. It returns when the job ends.
func (s *Session) HandOut(ctx context.Context, queue *program.RolloutQueue) (map[string]any, error) {
	handsOut := false
	if err := s.await(ctx, func() bool {
		handsOut = s.run.Plan.HandsOut()
		return true
	}); err != nil {
		return nil, err
	}
	if !handsOut {
		return nil, errors.New("the job generates its rollouts itself. To hand them out, write `player: program` without command, agent and path")
	}
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	watcher.Go(func() { end(s.await(ctx, func() bool { return false })) })
	return queue.Take(ctx)
}
