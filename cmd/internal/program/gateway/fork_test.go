package gateway

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/agent"
	contexts "focus/context"
	"focus/policy/scripted"
	"focus/rollout"
)

// played is a finished rollout of a tree.
type played struct {
	rollout.State
	record *Record
}

func (p played) turns() []*rollout.Turn { return slices.Collect(p.Turns()) }
func (p played) forks() []Fork          { return p.record.Forks(p.turns()) }
func (p played) pastAt(f Fork) Past     { return p.record.PastAt(p.turns(), f) }

// readBook plays a program that reads 12 pages.
func (r *rig) readBook(branch string, past Past) played {
	x := agent.Expansion{Task: rollout.Task{ID: "task"}, Branch: branch, Keep: true}
	session := r.gateway.OpenAt(r.Context(), r.model, x, steadyWorkspace{}, past)
	history := []obj{user("Solve it.")}
	for i := range 12 {
		_, answer := post(r.Context(), session, chatPath, body(history...))
		reply := messageOf(answer)
		if reply["tool_calls"] == nil {
			break
		}
		history = append(history, reply, result(reply, 0, page(i)))
	}
	s, err := session.Finish(rollout.StopAnswered, nil)
	require.NoError(r, err)
	return played{s, session.Record()}
}

// moody is a manager whose rewrites no seed repeats.
type moody struct {
	restart
	calls *atomic.Int32
}

func (m moody) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	out, err := m.restart.Compact(ctx, c)
	out.Messages = append(out.Messages, rollout.User(fmt.Sprint("Mood ", m.calls.Add(1))))
	return out, err
}

// ownNotes is a [reader] whose notes differ in each fold.
func ownNotes(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	return reader(fmt.Sprintf("The key is in shed %03d.", uint64(c.Sampling.Seed)%1000))(ctx, c)
}

func TestABranchInheritsTheFoldsBeforeItsPointAndMakesTheOthersAnew(t *testing.T) {
	for name, m := range map[string]contexts.Manager{
		"retold":   summarizer(t, contexts.SummarizeConfig{}),
		"in place": summarizer(t, contexts.SummarizeConfig{InPlace: true}),
		"moody":    moody{newRestart(), new(atomic.Int32)},
	} {
		t.Run(name, func(t *testing.T) {
			r := openFolded(t, m)
			r.willRun(ownNotes)
			parent := r.readBook("0", Past{})
			require.GreaterOrEqual(t, parent.Rewrites.Len(), 2)
			require.Len(t, parent.forks(), 11)
			atFolds := 0
			for _, f := range parent.forks() {
				before := r.policy.Calls()
				branch := r.readBook("1", parent.pastAt(f))
				require.EqualValues(t, parent.Len()-f.Shared, r.policy.Calls()-before, "only what follows the point is sampled")
				was, now := parent.turns()[f.Shared], branch.turns()[f.Shared]
				require.Equal(t, was.Tag, now.Tag)
				require.Equal(t, was.Prefix().Slice(), now.Prefix().Slice(), "after %d turns", f.Shared)
				require.NotEqual(t, was.Sampling.Seed, now.Sampling.Seed)
				require.Equal(t, parent.Rewrites.Len(), branch.Rewrites.Len())
				require.Equal(t, pages(11), observed(branch.State))
				require.Len(t, rowsOfBranch(t, parent.State, branch.State, f.Shared), parent.Counts["rows"])
				atFolds += boolToInt(was.Fold != nil)

				if own := branch.forks(); len(own) > 0 {
					last := own[len(own)-1]
					grandchild := r.readBook("2", branch.pastAt(last))
					require.Equal(t, branch.turns()[last.Shared].Prefix().Slice(), grandchild.turns()[last.Shared].Prefix().Slice())
				}
			}
			assert.Equal(t, parent.Rewrites.Len(), atFolds)
		})
	}
}

func TestNotesThatEndARolloutHaveABranchPointToo(t *testing.T) {
	r := openFolded(t, summarizer(t, contexts.SummarizeConfig{}), setup{Config: agent.Config{MaxFoldFailures: 1}})
	r.willRun(reader(""))
	parent := r.readBook("0", Past{})
	require.Equal(t, rollout.StopFoldFailed, parent.Stop)
	f := parent.forks()[len(parent.forks())-1]
	require.NotNil(t, parent.turns()[f.Shared].Fold)

	r.willRun(reader(usualNotes))
	branch := r.readBook("1", parent.pastAt(f))
	assert.Equal(t, rollout.StopAnswered, branch.Stop)
	assert.Equal(t, parent.turns()[f.Shared].Prefix().Slice(), branch.turns()[f.Shared].Prefix().Slice())
	assert.Equal(t, pages(11), observed(branch.State))
}

func TestInheritedNotesCountAgainstTheTokensOfABranch(t *testing.T) {
	r := openFolded(t, summarizer(t, contexts.SummarizeConfig{}), setup{Config: agent.Config{MaxRolloutTokens: 400}})
	r.willRun(reader(strings.Repeat("note ", 20)))
	parent := r.readBook("0", Past{})
	require.Equal(t, 400, parent.Generated())
	f := parent.forks()[len(parent.forks())-1]
	require.Positive(t, f.Rewrites.Len())
	assert.Equal(t, 400, r.readBook("1", parent.pastAt(f)).Generated())
}

func TestACountInAReplayFindsTheFoldOfTheParentDespiteAClock(t *testing.T) {
	r := openFolded(t, summarizer(t, contexts.SummarizeConfig{}), setup{Volatile: []string{`at \d+`}})
	r.willRun(ownNotes)
	play := func(branch string, past Past) played {
		x := agent.Expansion{Task: rollout.Task{ID: "task"}, Branch: branch, Keep: true}
		session := r.gateway.OpenAt(r.Context(), r.model, x, steadyWorkspace{}, past)
		request := obj{"max_tokens": 100, "tools": []obj{{"name": "f", "input_schema": obj{"type": "object"}}}}
		history := []obj{user("Solve it.")}
		for i := range 7 {
			request["messages"] = history
			post(r.Context(), session, "/v1/messages/count_tokens", request)
			_, answer := post(r.Context(), session, "/v1/messages", request)
			content := gjson.Get(answer, "content")
			result := obj{"type": "tool_result", "tool_use_id": content.Get("0.id").String(), "content": page(i) + "at " + branch}
			history = append(history, assistant(content.Value()), user([]obj{result}))
		}
		s, err := session.Finish(rollout.StopAnswered, nil)
		require.NoError(t, err)
		return played{s, session.Record()}
	}
	parent := play("0", Past{})
	f := parent.forks()[len(parent.forks())-1]
	require.Positive(t, f.Rewrites.Len())
	before := r.policy.Calls()
	branch := play("1", parent.pastAt(f))
	assert.EqualValues(t, 1, r.policy.Calls()-before, "only the last reply is sampled")
	assert.Equal(t, parent.Generated(), branch.Generated())
}
