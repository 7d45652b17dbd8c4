package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"focus/agent"
	"focus/env"
	"focus/internal/resume/replies"
	"focus/parser"
	"focus/policy"
	"focus/policy/scripted"
	"focus/policy/server"
	"focus/rollout"
)

// EngineConfig configures an engine and its turns.
type EngineConfig struct {
	// URL of a server with the API of vLLM; required.
	URL string
	// Model is the name of its model; required.
	Model string
	// PromptIDs is the length of every prompt; at least 64.
	PromptIDs int
	// Concurrency is the number of turns in flight; 0 means 64.
	Concurrency int
	// MaxTokens of a reply; 0 means 32.
	MaxTokens int
	// Log is the folder of a log of replies. Empty: the engine has no log.
	Log string
}

// Engine plays whole turns, as a job does: each turn branches an existing
// rollout and plays one step with agent, policy and environment. The prompt is
// as in the middle of a long rollout. Call Turns from one goroutine at a time.
type Engine struct {
	cfg    EngineConfig
	policy *server.Policy
	log    *replies.Log
	agent  *agent.Agent
	from   rollout.State
	next   atomic.Int64
}

// NewEngine creates the engine and plays nothing yet. Close it when done.
func NewEngine(ctx context.Context, c EngineConfig) (*Engine, error) {
	if c.Concurrency == 0 {
		c.Concurrency = 64
	}
	if c.MaxTokens == 0 {
		c.MaxTokens = 32
	}
	vc := server.Defaults()
	vc.URL, vc.Model, vc.Tokenizer, vc.Connections = c.URL, c.Model, "bytes", c.Concurrency
	vc.Dialect = "vllm"
	pol, err := server.New(vc, scripted.NewChat())
	if err != nil {
		return nil, fmt.Errorf("bench engine: %w", err)
	}
	if err := pol.Probe(ctx); err != nil {
		return nil, fmt.Errorf("bench engine: %w", err)
	}
	e := &Engine{cfg: c, policy: pol}
	ac := agent.Config{Policy: pol, Env: endless{}, Parser: parser.Text(), MaxSteps: 1 << 30, MaxTokens: c.MaxTokens}
	if c.Log != "" {
		if e.log, err = replies.Open(c.Log, replies.Header{Model: c.Model}); err != nil {
			return nil, fmt.Errorf("bench engine: %w", err)
		}
		ac.Replies = logged{e.log, pol}
	}
	if e.agent, err = agent.New(ac); err != nil {
		return nil, fmt.Errorf("bench engine: %w", err)
	}
	e.from, err = e.underWay(ctx)
	return e, err
}

// logged writes the replies of a policy to a log, as a job does.
type logged struct {
	log    *replies.Log
	policy policy.Policy
}

func (l logged) Generate(ctx context.Context, p policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	from := policy.OriginOf(ctx)
	c, _, err := l.log.Generate(ctx, cmp.Or(from.Key, from.Session), p.Tokens, sp, nil, func([]rollout.TokenID, rollout.SamplingParams) (rollout.Completion, *replies.Full, error) {
		c, err := l.policy.Generate(ctx, p, sp)
		return c, nil, err
	})
	return c, err
}

// underWay returns a rollout whose next prompt has the configured length.
func (e *Engine) underWay(ctx context.Context) (rollout.State, error) {
	s, err := e.agent.Start(ctx, rollout.Task{ID: "bench"}, "root")
	if err != nil {
		return s, err
	}
	bridge, err := e.bridge(s)
	if err != nil {
		return s, err
	}
	n := e.cfg.PromptIDs - bridge
	if n < 1 {
		return s, fmt.Errorf("bench engine: a prompt of %d ids is too short, the observation alone needs %d", e.cfg.PromptIDs, bridge)
	}
	return replied(s, n), nil
}

// bridge returns the number of ids between a reply and the end of the next
// prompt.
func (e *Engine) bridge(s rollout.State) (int, error) {
	s = replied(s, 8)
	p, err := e.agent.Next(s)
	return p.Tokens.Len() - s.Last().Context.Len(), err
}

// replied adds a turn to s whose context has n ids and an observation.
func replied(s rollout.State, n int) rollout.State {
	ids := Prompts(1, n-1, 1)[0]
	t := rollout.NewTurn(rollout.NewTokens(ids...), rollout.Completion{
		Tokens: []rollout.TokenID{scripted.IMEnd}, Logprobs: []float32{0}, Finish: rollout.FinishStop, Matched: scripted.IMEnd, Exact: true,
	})
	t.Covers = s.Messages.Len() + 1
	t.Transition = &rollout.Transition{Action: rollout.Text{}}
	return s.WithMessages(rollout.Assistant("x"), rollout.User("go on")).WithTurn(t)
}

// Name returns "engine", or "engine with log".
func (e *Engine) Name() string {
	if e.log != nil {
		return "engine with log"
	}
	return "engine"
}

// Turns plays n steps, each from a branch of the same rollout.
func (e *Engine) Turns(ctx context.Context, n int) error {
	var left atomic.Int64
	left.Store(int64(n))
	g, ctx := errgroup.WithContext(ctx)
	for range e.cfg.Concurrency {
		g.Go(func() error {
			for left.Add(-1) >= 0 {
				s, err := e.from.Fork(strconv.FormatInt(e.next.Add(1), 10))
				if err != nil {
					return err
				}
				if s, err = e.agent.Step(ctx, s); err != nil {
					return err
				}
				if s.Len() != e.from.Len()+1 {
					return fmt.Errorf("a step added %d turns", s.Len()-e.from.Len())
				}
			}
			return nil
		})
	}
	err := g.Wait()
	if e.log != nil {
		e.log.Finish(e.from.Task.ID) // as a job does when it has written a tree
	}
	return err
}

// Close closes the connections and the log.
func (e *Engine) Close() error {
	err := e.policy.Close()
	if e.log != nil {
		err = errors.Join(err, e.log.Close())
	}
	return err
}

// endless is an environment that never ends a rollout.
type endless struct{}

func (endless) Abilities() env.Abilities { return env.Abilities{Immutable: true} }

func (endless) Reset(context.Context, rollout.Task) (env.Start, error) {
	return env.Start{Messages: []rollout.Message{rollout.User("begin")}}, nil
}

func (endless) Step(_ context.Context, w env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	return w, &rollout.Transition{Action: a, Observations: []rollout.Message{rollout.User("go on")}}, nil
}

func (endless) Finish(_ context.Context, w env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	return w, &rollout.Transition{Action: a, Done: true}, nil
}
