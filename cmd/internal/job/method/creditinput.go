package method

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"focus/internal/turn/outline"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// creditInput identifies the group that an estimator is called with. The call's seed and its key in the log are a hash
// of this JSON, which must therefore stay as releases have written it. A new field of an Episode belongs in package
// outline.
type creditInput struct {
	// Task is part of the hash, so that each group gets a random seed of its own.
	Task      rollout.TaskID  `json:"task"`
	Rehearsal bool            `json:"rehearsal"`
	Row       json.RawMessage `json:"row"`
	Nodes     []creditNode    `json:"nodes"`
	Rollouts  []creditRollout `json:"rollouts"`
	textTable

	// episodes is the form of the group that is actually sent to Python.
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
	// Prompt is the number of messages before the first sampled reply.
	Prompt int `json:"prompt"`

	// positions has, for each segment in Turns, its index among all turns of the rollout.
	positions []int
	logLength int
}

// creditTurn is one whole reply of the model, with all its segments, in the input of an estimator.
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
		text, _ := json.Marshal(m) // a message has only texts, so this cannot fail
		ids = append(ids, in.addText(string(text)))
	}
	return ids
}

// groupWriter builds the input of a Python estimator for one group of rollouts.
type groupWriter struct {
	Group
	creditInput
	job      *Job
	outlines outline.Writer
	segments map[*rollout.Turn]creditSegment
}

func (j *Job) describeGroup(g Group, leaves []credit.Leaf, nodes []credit.Node) creditInput {
	w := groupWriter{Group: g, job: j, segments: map[*rollout.Turn]creditSegment{},
		Task: g.Tree.Task.Key(),
		Row:  rowOf(&g.Tree.Task)}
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
	return w.creditInput
}

// addSegments decodes the turns between the root and a node, and adds them to the input. It skips turns that an earlier
// rollout has added.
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

// addTurns adds the trainable replies of a rollout to r, and returns them. The last reply to the task also gets the
// final reward and the rewards of all turns that the estimator does not see, so that the rewards of the turns add up to
// the reward of the rollout.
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
			turn.Kind = rollout.TagTask // a sub-agent's call is a task turn, not notes, as for a reward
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

// shows reports whether the estimator sees a turn. It sees only the turns whose advantage would be used in training.
func (g Group) shows(t *rollout.Turn) bool {
	return t.Unused() == "" && (g.Agent == "" || t.AgentName() == g.Agent)
}

// rewardOf returns what one turn contributes to the return of its rollout, including the turn's penalty.
func (g Group) rewardOf(t *rollout.Turn) float64 { return t.Penalty + g.Shares.Step(t) }

// repliesAndNotes returns the sampled replies of an episode and the turns of its folds, in the order in which they
// began.
func repliesAndNotes(s *rollout.State, episode rollout.Episode) []rollout.Reply {
	all := slices.DeleteFunc(slices.Clone(episode.Replies), func(r rollout.Reply) bool { return r.At < 0 })
	for at, t := range slices.Collect(s.Turns()) {
		if t.Tag != rollout.TagTask && t.Unused() == "" && t.Kind() != rollout.SubAgentAction {
			all = append(all, rollout.Reply{Message: cmp.Or(t.Reply, &rollout.Message{}).Whole(), Agent: t.AgentName(), At: at, Turns: []*rollout.Turn{t}})
		}
	}
	// An agent program's turns are stored by training sequence, not by time, so sort by round first.
	round := func(r rollout.Reply) int { return cmp.Or(r.Turns[0].Conversation, &rollout.Conversation{}).Round }
	slices.SortFunc(all, func(a, b rollout.Reply) int { return cmp.Or(cmp.Compare(round(a), round(b)), cmp.Compare(a.At, b.At)) })
	return all
}

// observedText joins the texts of some observations. It includes the hash of each image, so that two game boards with
// the same caption give different texts.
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
