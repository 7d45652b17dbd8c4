package program

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"focus/env/python"
	"focus/internal/fault/secret"
	"focus/internal/turn/scoring"
	"focus/rollout"
)

// arguments returns what a function or a trainer's program gets for one rollout: the task, and the address, key and
// model name of the gateway.
func (p *Player) arguments(t *execution) (map[string]any, error) {
	row, _ := p.givenRow(t.task) // it was JSON before
	messages, err := chatMessages(t.task)
	return map[string]any{
		"row": row, "prompt": promptOf(t.task), "messages": messages,
		"base_url": t.session.URL() + "/v1", "api_key": t.session.Key(), "model": p.Name(),
	}, err
}

// startFunction starts the program's async function in a Python worker.
func (p *Player) startFunction(ctx context.Context, t *execution) (process, error) {
	arguments, err := p.arguments(t)
	if err != nil {
		return process{}, err
	}
	playing, err := p.function.Start(ctx, t.task.Origin, arguments, t.seed, t.limit)
	return process{
		used: func() time.Duration { return playing.Used(ctx) },
		wait: func() exit {
			reward, err := playing.Wait(ctx)
			if e, ok := errors.AsType[*python.Error](err); ok {
				// The model can cause an exception and a time limit, with a reply that the function cannot parse or
				// loops on. Any other error, such as a worker that has died, is the infrastructure's.
				switch {
				case e.Cause() != "player_lost" && len(e.Evidence()) > 0:
					return exit{failure: e.Error(), raised: e.Evidence()}
				case e.Cause() == "player_time_limit":
					return exit{timedOut: true}
				}
			}
			end := exit{reward: reward, agents: playing.AgentScores(), mistakeTurn: playing.MistakeTurn(), err: err}
			end.metrics = secret.Of(ctx).HideInMetrics(playing.Metrics())
			end.output, end.noReward = playing.Output()
			tooLarge := errors.Join(checkReward(reward), scoring.CheckAgents(end.agents, 1))
			if tooLarge != nil {
				// A number that is too large for a reward, such as 10**40, can still be an answer that the job's
				// rewards score.
				end.reward = nil
				end.agents = nil
				end.noReward = tooLarge.Error()
			}
			return end
		},
	}, err
}

// checkReward returns an error if a reward is too large. The reward may be nil.
func checkReward(reward *float64) error {
	if reward != nil && math.Abs(*reward) > rollout.MaxReward {
		return fmt.Errorf("the reward %g is not from %g to %g", *reward, -rollout.MaxReward, rollout.MaxReward)
	}
	return nil
}
