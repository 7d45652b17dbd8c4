package method

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	contexts "focus/context"
	"focus/internal/batch/wiring"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/turn/outline"
	"focus/rollout"
)

const (
	// The check at the start makes up rehearsedTurns turns, and answers up to rehearsedQuestions questions in one call
	// of a manager.
	rehearsedTurns     = wiring.RehearsedTurns
	rehearsedQuestions = 16
	// rehearsedCalls limits how often the check at the start calls a manager before one turn, if the manager keeps
	// calling c.again.
	rehearsedCalls = 16
	madeUp         = wiring.MadeUp
)

// errRehearsed ends the check at the start early, and counts as success. For example, the user's code may ask until the
// notes have a form that made-up answers never have.
var errRehearsed = errors.New("the rehearsal has gone far enough")

type dryRunError = wiring.DryRunError

// rehearseAll checks a context manager at the start. It probes the models under the key `models`, and calls `compact` on
// the first task with made-up turns. It asks no model for notes.
func (m *manager) rehearseAll(ctx context.Context, rs rollout.State, a contexts.Agent) error {
	for _, name := range slices.Sorted(maps.Keys(m.models)) {
		if m.job.Reuses {
			break
		}
		if err := m.models[name].probe(ctx); err != nil {
			return fmt.Errorf("models.%s: %w", name, err)
		}
	}
	err := m.rehearse(ctx, rs, a)
	_, isDryRunError := errors.AsType[dryRunError](err)
	_, refused := errors.AsType[*contexts.IncompleteError](err)
	switch {
	case err == nil, refused, errors.Is(err, errRehearsed), errors.Is(err, contexts.ErrDeclined):
		return nil
	case isDryRunError, m.job.ReusesDecisions && blame.Of(err) == blame.Outage:
		m.job.warnings().WarnAbout(notice.RehearsalFailed, m.path, fmt.Sprintf(
			"the context manager has failed on made-up turns, with %.300q. A rollout in which that happens gets no reward", err))
		return nil
	}
	return fmt.Errorf("in the check at the start, with made-up turns: %w", err)
}

func (m *manager) rehearse(ctx context.Context, rs rollout.State, a contexts.Agent) error {
	rs, err := m.rehearseStart(ctx, rs, a)
	if err != nil {
		return err
	}
	for turn := 0; turn <= rehearsedTurns; turn++ {
		if turn > 0 {
			rs = withMadeUpTurn(rs, a)
		}
		why := contexts.ReasonThreshold
		if turn == rehearsedTurns {
			why = contexts.ReasonManual // the last call runs `compact` even if no trigger fires
		} else if m.Trigger != nil && !m.defined.OwnTrigger {
			continue
		}
		rs, err = m.rehearseCalls(ctx, rs, a, why)
		if _, byInput := errors.AsType[dryRunError](err); byInput && turn > 0 && endsWithFirstReply(a) {
			// No rollout has such a turn. For example, a reader has no chunk left after its answer.
			return errRehearsed
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// endsWithFirstReply reports whether nothing can answer the model's first reply, as in a job without an environment.
func endsWithFirstReply(a contexts.Agent) bool {
	can := a.Env().Abilities()
	return len(a.Tools(rollout.State{})) == 0 && !can.ToolsVary && can.Unscored && !can.Moves
}

// rehearseCalls makes the manager's calls before one made-up turn, and returns the rollout with their changes.
func (m *manager) rehearseCalls(ctx context.Context, rs rollout.State, a contexts.Agent, why contexts.Reason) (rollout.State, error) {
	for range rehearsedCalls {
		c := contexts.Compaction{Seed: rs.Seed, State: rs.Env, Rollout: rs, Agent: a, Tools: a.Tools(rs), Reason: why}
		p, err := a.Policy().Prepare(rs.Messages.From(0), c.Tools)
		if err != nil {
			return rs, errRehearsed // the manager's rewrites were checked, so the task or the made-up turn is at fault
		}
		c.Prompt = p.Tokens
		v := m.newManagerCall(&c)
		v.input.Rehearsal = true
		res, err := v.compact(ctx)
		if err != nil {
			return rs, err
		}
		rs = withData(rs, res.Data)
		if !res.Unchanged {
			rs = rs.Rewritten(res.Messages)
		}
		if !res.Again {
			return rs, nil
		}
		why = contexts.ReasonAgain
	}
	return rs, errRehearsed // stop here, because no real turn would come in the middle of a chain of c.again
}

// withMadeUpTurn appends a made-up turn to a rollout: a call of the environment's first tool and its result, or a reply
// and an observation if the environment has no tools.
func withMadeUpTurn(rs rollout.State, a contexts.Agent) rollout.State {
	text := fmt.Sprintf("%s It is of turn %d.", madeUp, rs.Len())
	reply, observation := rollout.Assistant(text), rollout.User(text)
	if tools := a.Env().Abilities().ToolsIn(&rs); len(tools) > 0 {
		call := rollout.ToolCall{ID: fmt.Sprintf("call%05d", rs.Len()), Name: tools[0].Name, Arguments: json.RawMessage("{}")}
		reply = rollout.Message{Role: rollout.RoleAssistant, ToolCalls: []rollout.ToolCall{call}}
		observation = rollout.ToolResult(call, text)
	}
	return rs.WithMessages(reply, observation).WithTurn(&rollout.Turn{Tag: rollout.TagTask})
}

// makeUpAnswer returns a made-up answer to a question in the check at the start. It returns an error if the chat
// template refuses the question.
func (v *managerCall) makeUpAnswer(q *thread) (answer, error) {
	// A search has no limit on questions here: its check is limited by rounds, and one round can have many questions.
	if v.tree == nil && v.questions > rehearsedQuestions {
		return answer{}, errRehearsed
	}
	var err error
	if q.Model == "" {
		_, err = v.c.Agent.Policy().Prepare(q.messages, v.c.Tools)
	}
	return answer{Text: madeUp, Logprobs: outline.Packed([]float32{-1})}, v.blameRefusal(q.line, err)
}
