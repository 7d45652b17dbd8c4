package method

import (
	"encoding/json"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/env/python"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
)

// onePath picks one rollout from the root, with all its nodes.
type onePath struct {
	picked bool
	nodes  []*search.Node
}

func (o *onePath) Name() string                                     { return "one path" }
func (o *onePath) Traits() search.Traits                            { return search.Traits{} }
func (o *onePath) Open(*search.View) search.Selector                { return o }
func (o *onePath) Applied(_ search.Expansion, nodes []*search.Node) { o.nodes = nodes }

func (o *onePath) Next() (search.Pick, bool) {
	isFirst := !o.picked
	o.picked = true
	return search.Pick{From: search.Root, Keep: true}, isFirst
}

// plannerAfter returns a planner whose last round has played one rollout in segments.
func plannerAfter(t *testing.T, r reading, tokens int, managers ...contexts.Manager) playedPath {
	cut := contexts.Segments{Tokens: tokens}
	played, err := r.newAgent(t, append(managers, cut)...).Play(t.Context(), agent.Expansion{Task: pagesTask, Branch: "0", Keep: true})
	require.NoError(t, err)
	var states []rollout.State
	for _, c := range played {
		states = append(states, c.State)
	}
	return plannerOf(t, states)
}

func plannerOf(t *testing.T, states []rollout.State) playedPath {
	var path []search.Checkpoint
	for _, s := range states {
		path = append(path, search.Checkpoint{State: s, Branchable: !s.Done()})
	}
	one := &onePath{}
	tree := search.NewTree("tree", pagesTask)
	s, err := search.New(tree, search.Strategy{Name: "test", Passes: []search.Pass{{Allocator: one}}}, search.Config{})
	require.NoError(t, err)
	x, _ := s.Next()
	require.NoError(t, s.Apply(search.Result{Ticket: x.Ticket, Path: path, Attempt: 1}))
	host := &python.Host{}
	host.Text = func(ids []rollout.TokenID) string { return string(scripted.Bytes{}.AppendBytes(nil, ids)) }
	p := &planner{
		Search: &Search{function: &function{job: &Job{Python: host}}},
		tree:   tree,
		calls:  []expandCall{{Nodes: []search.NodeID{search.Root}}},
	}
	return playedPath{p, [][]*search.Node{one.nodes}}
}

// playedPath is a planner with the paths of its last round.
type playedPath struct {
	*planner
	paths [][]*search.Node
}

// requirePlainChanges compares what Python gets of each node with the change between two whole episodes.
func requirePlainChanges(t *testing.T, p playedPath) {
	described := p.answers(p.paths)[0].Paths[0]
	before := p.rootMessages
	for i, n := range p.paths[0] {
		e := n.State.Episode().Main()
		after := slices.Concat(e.Prompt, e.Completion())
		want, err := json.Marshal(changeOf(before, after))
		require.NoError(t, err)
		got, err := json.Marshal(described[i].messageChange)
		require.NoError(t, err)
		require.Equal(t, string(want), string(got), "node %d", i)
		before = after
	}
}

func TestSegmentsAreDescribedAsTheirEpisodesDiffer(t *testing.T) {
	long := strings.Repeat("0123456789", 4)
	for name, r := range map[string]reading{
		"one reply":               {replies: []string{long}},
		"reasoning":               {replies: []string{"<think>" + long + "</think>" + long}},
		"calls":                   {replies: []string{long + readPage("a") + readPage("b"), readPage("c"), long}},
		"cut characters":          {replies: []string{strings.Repeat("añ€😀abcdefg", 6)}},
		"the limit of a reply":    {replies: []string{long}, Config: agent.Config{MaxTokens: 22}},
		"a request for an answer": {replies: []string{readPage("a"), long}, Config: agent.Config{MaxSteps: 2}},
	} {
		t.Run(name, func(t *testing.T) {
			for _, tokens := range []int{1, 4, 7} {
				requirePlainChanges(t, plannerAfter(t, r, tokens))
			}
		})
	}
}

func TestSegmentsBesideAManagerAreDescribedAsTheirEpisodesDiffer(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	for _, source := range []string{
		"\ndef compact(c):\n    if len(c.open_ids) > 12:\n        return c.messages + [{'role': 'assistant', 'ids': c.open_ids[-2:]}]",
		"\nasync def compact(c):\n    if len(c.open_ids) == 12:\n        await c.ask([user('?')])",
		"\ndef compact(c):\n    if len(c.open_ids) == 12:\n        c.write('Wait.')",
	} {
		requirePlainChanges(t, plannerAfter(t, reading{replies: []string{strings.Repeat("0123456789", 4)}}, 4, b.load(t, source)))
	}
}

// Each change makes the fourth segment something else than a plain continuation.
func TestAnUnusualSegmentIsDescribedAsItsEpisodeDiffers(t *testing.T) {
	nodes := plannerAfter(t, reading{replies: []string{strings.Repeat("0123456789", 4)}}, 4).paths[0]
	type segment struct {
		before, turn *rollout.Turn
		state        *rollout.State
	}
	for name, change := range map[string]func(segment){
		"nothing":         func(segment) {},
		"no text":         func(s segment) { s.turn.Reply.Content = "" },
		"a call":          func(s segment) { s.turn.Reply.ToolCalls = []rollout.ToolCall{{Name: "read"}} },
		"cut reasoning":   func(s segment) { s.turn.Reply.Reasoning = "\xe2\x82" },
		"another role":    func(s segment) { s.turn.Reply.Role = rollout.RoleUser },
		"other earlier":   func(s segment) { s.turn.Reply.Earlier = new(rollout.Assistant("other")) },
		"after a stop":    func(s segment) { s.before.Finish = rollout.FinishStop },
		"a longer prompt": func(s segment) { s.turn.PrefixLen++ },
		"another prompt":  func(s segment) { s.turn.Context = rollout.NewTokens(make([]rollout.TokenID, s.turn.Context.Len())...) },
		"a fold":          func(s segment) { s.turn.Tag = rollout.TagFold },
		"another thread":  func(s segment) { s.turn.Conversation = &rollout.Conversation{Thread: 1} },
		"an observation":  func(s segment) { s.turn.Transition.Observations = []rollout.Message{rollout.User("On.")} },
		"a message":       func(s segment) { *s.state = s.state.WithMessages(rollout.User("On.")) },
		"settled": func(s segment) {
			s.state.Settled = &rollout.Transition{Action: rollout.TokenChunk{Final: true, Reply: "end"}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			before, turn := *nodes[2].State.Last(), *nodes[3].State.Last()
			turn.Reply = new(*turn.Reply)
			turn.Transition = new(*turn.Transition)
			parent := nodes[1].State.WithTurn(&before)
			state := parent.WithTurn(&turn)
			change(segment{&before, &turn, &state})
			requirePlainChanges(t, plannerOf(t, []rollout.State{parent, state}))
		})
	}
}

func TestTheMemoryForSegmentsGrowsWithTheReplyAndNotWithItsSquare(t *testing.T) {
	allocated := func(tokens int) uint64 {
		p := plannerAfter(t, reading{replies: []string{strings.Repeat("a", tokens)}, MaxTokens: 2 * tokens}, 16)
		require.Len(t, p.paths[0], tokens/16+1)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		p.answers(p.paths)
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	assert.Less(t, allocated(8000), 8*allocated(2000), "four times the tokens")
}
