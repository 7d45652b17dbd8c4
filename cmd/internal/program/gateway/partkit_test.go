package gateway

import (
	"context"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/cmd/internal/program/gateway/wire"
	"focus/policy/scripted"
	"focus/rollout"
)

// This file has what the tests of single parts of a session share. Those tests build no [Session].

// modelSaying returns a model whose policy answers each prompt with a text.
func modelSaying(t *testing.T, text string, c agent.Config, r Rules) *Model {
	c.Policy = scripted.NewWindow(func(context.Context, scripted.Call) ([]rollout.TokenID, error) { return replyIDs(text), nil }, 1<<10)
	m, err := NewModel(c, r)
	require.NoError(t, err)
	return m
}

func rootExpansion() *agent.Expansion {
	return &agent.Expansion{Task: rollout.Task{ID: "task"}, Branch: "0"}
}

// chatRequest returns a request of Chat Completions. The texts are messages of the user and of the assistant in turn.
func chatRequest(texts ...string) *wire.Request {
	req := &wire.Request{API: wire.Chat}
	for i, text := range texts {
		m := rollout.User(text)
		if i%2 == 1 {
			m = rollout.Assistant(text)
		}
		req.Messages = append(req.Messages, wire.Message{Message: m})
	}
	return req
}

// turnIn returns the turn of a request that the forest does not have yet, with its prompt.
func turnIn(t *testing.T, f *forest, req *wire.Request) (_ *turn, known *node) {
	messages, found := f.locate(req)
	next, err := f.newTurn(req, messages, found.end)
	require.NoError(t, err)
	next.choices = []*turn{next}
	require.NoError(t, f.model.render(next))
	return next, found.end
}

// answerIn adds a request to a forest, with the model's reply, as if the program had got that reply.
func answerIn(t *testing.T, f *forest, req *wire.Request) *turn {
	next, known := turnIn(t, f, req)
	next.id = strconv.Itoa(len(f.turns))
	next.requestedAt = 2*len(f.turns) + 1
	f.addMessages(next, known)
	f.addTurn(next)
	taken, err := f.model.textAgent.Take(t.Context(), rootExpansion(), &agent.Request{Prompt: next.prompt, Place: next.id, KeepBlanks: true})
	require.NoError(t, err)
	f.addReply(next, taken)
	next.repliedAt = next.requestedAt + 1
	next.delivered = true
	return next
}
