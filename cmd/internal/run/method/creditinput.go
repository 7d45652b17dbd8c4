package method

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"focus/internal/outline"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// creditInput names the input of an estimator. Its seed and its key in the log are a hash of this JSON, which must
// stay as releases have written it. A new field of an Episode belongs into package outline.
type creditInput struct {
	// Task gives each group random numbers of its own.
	Task      rollout.TaskID  `json:"task"`
	Rehearsal bool            `json:"rehearsal"`
	Row       json.RawMessage `json:"row"`
	Nodes     []creditNode    `json:"nodes"`
	Rollouts  []creditRollout `json:"rollouts"`
	textTable

	// episodes is what Python gets.
	episodes *creditEpisodes
}

func (in creditInput) sent() any { return in.episodes }

type textTable struct {
	// Texts has each text, and the JSON of each message, once. The rollouts of a tree share most of them.
	Texts []string `json:"texts"`

	known map[string]textID
}

// textID is a position in Texts.
type textID int

type creditNode struct {
	Parent search.NodeID `json:"parent"`
	Value  *float64      `json:"value"`
	hintCall
}

type creditResult struct {
	Reward    float64             `json:"reward"`
	Rewards   map[string]*float64 `json:"rewards"`
	Truncated bool                `json:"truncated"`
	Probe     bool                `json:"probe"`
}

type creditRollout struct {
	creditResult
	Turns    []creditTurn `json:"turns"`
	Messages []textID     `json:"messages"`
	// Prompt counts the messages before the first sampled reply.
	Prompt int `json:"prompt"`

	// positions has the place in the log of each segment of Turns.
	positions []int
	logLength int
}

// creditTurn is a whole reply.
type creditTurn struct {
	Kind        rollout.Tag     `json:"kind"`
	Agent       string          `json:"agent"`
	Text        textID          `json:"text"`
	Observation textID          `json:"observation"`
	Reward      float64         `json:"reward"`
	Segments    []creditSegment `json:"segments"`
}

type creditSegment struct {
	Text   textID        `json:"text"`
	Tokens int           `json:"tokens"`
	Node   search.NodeID `json:"node"`
}

func (in *textTable) addText(text string) textID {
	if id, ok := in.known[text]; ok {
		return id
	}
	if in.known == nil {
		in.known = map[string]textID{}
	}
	id := textID(len(in.Texts))
	in.known[text] = id
	in.Texts = append(in.Texts, text)
	return id
}

func (in *textTable) addMessages(messages ...rollout.Message) (ids []textID) {
	for _, m := range forPython(messages) {
		text, _ := json.Marshal(m) // it has only texts
		ids = append(ids, in.addText(string(text)))
	}
	return ids
}

// groupWriter makes the input for one set of rollouts that are compared.
type groupWriter struct {
	Group
	creditInput
	job      *Job
	outlines outline.Writer
	segments map[*rollout.Turn]creditSegment
}

func (j *Job) describeGroup(g Group, leaves []credit.Leaf, nodes []credit.Node) creditInput {
	w := groupWriter{Group: g, job: j, segments: map[*rollout.Turn]creditSegment{}}
	w.Task = g.Tree.Task.Key()
	w.Row = rowOf(&g.Tree.Task)
	w.outlines.Text = j.textOf
	w.episodes = newCreditEpisodes(&g.Tree.Task)
	for n := range g.Tree.Nodes() {
		w.Nodes = append(w.Nodes, creditNode{n.Parent, n.Estimate, hintInto(n)})
	}
	for _, l := range leaves {
		id := l.Branch[len(l.Branch)-1]
		w.addSegments(search.NodeID(id))
		state := g.Tree.Node(search.NodeID(id)).State
		if g.Agent != "" {
			state = state.ScoredAs(g.Agent)
		}
		var r creditRollout
		r.creditResult = creditResult{Reward: l.Outcome, Rewards: map[string]*float64{}, Truncated: nodes[id].Truncated, Probe: l.Probe}
		for _, part := range state.Parts {
			r.Rewards[part.Name] = part.Value
		}
		episode := state.Episode()
		main := outline.Main(&state, episode)
		r.Messages = w.addMessages(slices.Concat(main.Prompt, main.Completion())...)
		r.Prompt = outline.PromptLen(main)
		shown := w.addTurns(&r, &state, episode, *nodes[id].Reward)
		w.Rollouts = append(w.Rollouts, r)
		o := w.outlines.OfReplies(&state, main, shown, w.episodes)
		for i := range o.Turns {
			o.Turns[i].Reward = r.Turns[i].Reward
		}
		w.episodes.Rollouts = append(w.episodes.Rollouts, creditEpisode{r.creditResult, outline.EndOf(&state, o)})
	}
	w.episodes.Nodes = w.Nodes
	if j.Legacy.EstimatorGetsJSON {
		w.episodes.Earlier = &w.creditInput
	}
	return w.creditInput
}

// addSegments decodes the turns on the way to a node, each only once.
func (w *groupWriter) addSegments(end search.NodeID) {
	for n := range w.Tree.Path(end) {
		turns, _ := w.Tree.Edge(n.ID) // each edge was checked when it was added
		for _, t := range turns {
			if _, known := w.segments[t]; known {
				return
			}
			w.segments[t] = creditSegment{w.addText(w.outlines.TextOf(t)), t.Context.Len() - t.PrefixLen, n.ID}
			w.episodes.addSegment(t, n.ID)
		}
	}
}

// addTurns adds and returns the replies that can be trained. The last one for the task gets the reward of the end and of all
// turns that are not shown, so that the rewards of the turns add up to that of the rollout.
func (w *groupWriter) addTurns(r *creditRollout, s *rollout.State, episode rollout.Episode, endReward float64) (shown []rollout.Reply) {
	position := map[*rollout.Turn]int{}
	for t := range s.Turns() {
		position[t] = r.logLength
		r.logLength++
		if !w.shows(t) {
			endReward += w.rewardOf(t)
		}
	}
	last := 0
	for _, reply := range repliesAndNotes(s, episode) {
		first := reply.Turns[0]
		if !w.shows(first) {
			continue
		}
		turn := creditTurn{Kind: first.Tag, Agent: first.AgentName(), Text: w.segments[first].Text, Observation: w.addText(observedText(reply.Observations))}
		if first.Kind() == rollout.SubAgentAction {
			turn.Kind = rollout.TagTask // as a reward gets it: the call of a sub-agent is no notes
		}
		if len(reply.Turns) > 1 {
			turn.Text = w.addText(w.job.sampledText(reply.Turns...)) // a segment can end within a character
		}
		for _, t := range reply.Turns {
			turn.Reward += w.rewardOf(t)
			turn.Segments = append(turn.Segments, w.segments[t])
			r.positions = append(r.positions, position[t])
		}
		if turn.Kind == rollout.TagTask {
			last = len(r.Turns)
		}
		r.Turns = append(r.Turns, turn)
		shown = append(shown, reply)
	}
	if len(r.Turns) > 0 {
		r.Turns[last].Reward += endReward
	}
	return shown
}

// shows reports whether the advantage of a turn would be used.
func (g Group) shows(t *rollout.Turn) bool {
	return t.Unused() == "" && (g.Agent == "" || t.AgentName() == g.Agent)
}

// rewardOf returns the part of a turn in the return of its rollout.
func (g Group) rewardOf(t *rollout.Turn) float64 { return t.Penalty + g.Shares.Step(t) }

// repliesAndNotes returns the sampled replies of an episode and the turns of its folds, in the order of their beginnings.
func repliesAndNotes(s *rollout.State, episode rollout.Episode) []rollout.Reply {
	all := slices.DeleteFunc(slices.Clone(episode.Replies), func(r rollout.Reply) bool { return r.At < 0 })
	for at, t := range slices.Collect(s.Turns()) {
		if t.Tag != rollout.TagTask && t.Unused() == "" && t.Kind() != rollout.SubAgentAction {
			all = append(all, rollout.Reply{Message: cmp.Or(t.Reply, &rollout.Message{}).Whole(), Agent: t.AgentName(), At: at, Turns: []*rollout.Turn{t}})
		}
	}
	// The log of a program has its turns row by row.
	round := func(r rollout.Reply) int { return cmp.Or(r.Turns[0].Conversation, &rollout.Conversation{}).Round }
	slices.SortFunc(all, func(a, b rollout.Reply) int { return cmp.Or(cmp.Compare(round(a), round(b)), cmp.Compare(a.At, b.At)) })
	return all
}

// observedText names each picture, so that two boards with the same caption are different texts.
func observedText(messages []rollout.Message) string {
	texts := make([]string, len(messages))
	for i, m := range messages {
		for text, p := range m.Parts() {
			texts[i] += text
			if p != nil {
				texts[i] += "<" + pictureScheme + p.SHA256 + ">"
			}
		}
	}
	return strings.Join(texts, "\n")
}
