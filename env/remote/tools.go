package remote

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"

	"focus/env"
	"focus/rollout"
)

// tools runs the tools of sessions with the rules of [env.ToolEnv]. The session is the
// workspace of each call.
type tools = env.ToolEnv[struct{}]

// newTools returns the rules for a list of tools.
func newTools(p Protocol, list []rollout.ToolSchema, limits env.Limits) (*tools, error) {
	all := make([]env.Tool[struct{}], len(list))
	for i, schema := range list {
		final := slices.Contains(p.Final, schema.Name)
		all[i] = env.WriteTool(schema, func(ctx context.Context, c env.Call[struct{}], arguments json.RawMessage) (Result, error) {
			h := c.Workspace.(*held)
			r, err := h.judged(ctx, schema.Name, arguments, func(ctx context.Context) (Result, error) {
				return h.Call(ctx, schema.Name, arguments)
			})
			if ctx.Err() != nil {
				h.late.Store(true)
			}
			if final && !r.Done {
				r.Done, r.Stop = true, rollout.StopAnswered
			}
			return r, err
		})
		all[i].Final = final
	}
	return env.NewToolEnv(env.ToolConfig[struct{}]{
		Name: p.Name, Tools: all, Limits: limits,
		Open: func(context.Context, rollout.Task) (struct{}, []rollout.Message, error) {
			return struct{}{}, nil, errors.New("sessions are opened by their server")
		},
		Reply: func(ctx context.Context, c env.Call[struct{}], reply string) (Result, error) {
			s := c.Workspace.(*held)
			if s.Reply == nil {
				return Result{Done: true, Stop: rollout.StopAnswered}, nil
			}
			return s.judged(ctx, "", []byte(reply), func(ctx context.Context) (Result, error) { return s.Reply(ctx, reply) })
		},
	})
}

// maxLists is how many lists of tools are kept. Rows of a data set often share one list, but
// each may also have its own.
const maxLists = 64

// lists keeps the rules of tools that were used before, because to read the schemas takes
// several milliseconds.
type lists struct {
	mu   sync.Mutex
	made map[string]*tools
	// first is the list whose server all later ones share.
	first *tools
}

func (l *lists) get(p Protocol, list []rollout.ToolSchema, limits env.Limits) (*tools, error) {
	key, err := json.Marshal(list)
	if err != nil {
		return nil, fmt.Errorf("%s: read the schemas of the tools: %w", p.Name, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if t := l.made[string(key)]; t != nil {
		return t, nil
	}
	t, err := newTools(p, list, limits)
	if err != nil {
		return nil, err
	}
	if l.first == nil {
		l.first = t
	}
	t.ShareServer(l.first)
	if l.made == nil || len(l.made) == maxLists {
		l.made = map[string]*tools{}
	}
	l.made[string(key)] = t
	return t, nil
}
