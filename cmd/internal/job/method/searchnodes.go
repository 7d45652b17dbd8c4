package method

import (
	"slices"
	"strings"
	"unicode/utf8"

	"focus/internal/turn/content"
	"focus/rollout"
	"focus/search"
)

// expandAnswer is the answer to a call of t.expand. It has one path of new nodes for each node that was expanded.
type expandAnswer struct {
	Paths [][]searchNode `json:"paths"`
	// Root has the messages of the root node, and is sent once per tree. They are known only after the first rollout,
	// because the environment makes them.
	Root []chatMessage[any] `json:"root,omitempty"`
}

// searchNode is a node as a Python search gets it. It has only what the node adds to its parent.
type searchNode struct {
	ID search.NodeID `json:"id"`
	messageChange
	Text string `json:"text,omitempty"`
	// Logprobs has a little-endian float32 for each token. It is nil if the policy gives none.
	Logprobs []byte     `json:"logprobs"`
	Notes    *nodeNotes `json:"notes,omitempty"`
	Folds    int        `json:"folds,omitempty"`
	Done     bool       `json:"done,omitempty"`
	Failed   bool       `json:"failed,omitempty"`
	Stopped  bool       `json:"stopped,omitempty"`
	Reward   *float64   `json:"reward,omitempty"`
	Value    *float64   `json:"value,omitempty"`
}

// messageChange turns a parent's messages into its child's: the last Drop messages are removed, the two texts in More
// are appended to the content and the reasoning of the last remaining message, and Added follow.
type messageChange struct {
	Drop  int                `json:"drop,omitempty"`
	More  []string           `json:"more,omitempty"`
	Added []chatMessage[any] `json:"added,omitempty"`
}

// answers returns the answer to each call of t.expand in the last round, from the paths that the calls have generated.
func (p *planner) answers(paths [][]*search.Node) []expandAnswer {
	all := make([]expandAnswer, len(p.calls))
	if p.rootMessages == nil {
		p.rootMessages = p.tree.Messages(search.Root)
		all[0].Root = forPython(p.rootMessages)
	}
	var start *nodeMessages
	for i, c := range p.calls {
		for _, id := range c.Nodes {
			if start == nil || start.node.ID != id {
				start = &nodeMessages{node: p.tree.Node(id)}
			}
			all[i].Paths = append(all[i].Paths, p.describePath(paths[0], start))
			paths = paths[1:]
		}
	}
	return all
}

func (p *planner) messagesAt(n *search.Node) []rollout.Message {
	if n.ID == search.Root {
		return p.rootMessages
	}
	return p.tree.Messages(n.ID)
}

// nodeMessages is a node with its messages, which are nil until [planner.messagesOf] needs them.
type nodeMessages struct {
	node     *search.Node
	messages []rollout.Message
}

func (p *planner) messagesOf(c *nodeMessages) []rollout.Message {
	if c.messages == nil {
		c.messages = p.messagesAt(c.node)
	}
	return c.messages
}

func (p *planner) describePath(path []*search.Node, before *nodeMessages) []searchNode {
	out := make([]searchNode, len(path))
	// The first and the last node of a path take the slow way: the first can have the messages of a hint, and the end
	// of a rollout can change its episode.
	added, beforeLast := p.addedAlong(path[:max(0, len(path)-1)])
	for i, n := range path {
		out[i] = p.describe(n)
		after := &nodeMessages{node: n}
		switch more := moreOfOpenReply(&before.node.State, &n.State); {
		case i > 0 && i <= len(added):
			out[i].messageChange = changeOf(nil, added[i-1])
			after.messages = beforeLast // these are right only for the last such node, and no other's are read
		case more != nil:
			out[i].More = more
		default:
			out[i].messageChange = changeOf(p.messagesOf(before), p.messagesOf(after))
		}
		before = after
	}
	return out
}

// addedAlong returns the messages that each node of a path after the first one adds, and all messages at the last node.
// It returns nothing unless the nodes only add whole messages. It is a shortcut, because deriving the episode at each
// node takes a time that grows with the square of the turns.
func (p *planner) addedAlong(path []*search.Node) (added [][]rollout.Message, atEnd []rollout.Message) {
	if len(path) < 2 {
		return nil, nil
	}
	sum := slices.Clip(p.messagesAt(path[0]))
	for _, n := range path[1:] {
		turns, _ := p.tree.Edge(n.ID) // the search has checked the edge
		// Messages that were appended outside a reply are only in the state, so the turns alone cannot give them.
		if len(n.State.Appended()) > 0 || slices.ContainsFunc(turns, func(t *rollout.Turn) bool { return t.Reply == nil }) {
			return nil, nil
		}
		if len(turns) > 0 && turns[0].Reply.Earlier != nil {
			return nil, nil // this node continues the last message of its parent
		}
		own := rollout.State{}.WithTurn(turns...).Episode().Main().Completion()
		added = append(added, own)
		sum = append(sum, own...)
	}
	// Compare with the real messages at the end of the path, because a node can also have changed an earlier message.
	atEnd = p.messagesAt(path[len(path)-1])
	if !slices.EqualFunc(sum, atEnd, content.Same) {
		return nil, nil
	}
	return added, atEnd
}

func (p *planner) describe(n *search.Node) searchNode {
	s := &n.State
	out := searchNode{ID: n.ID, Failed: n.Failure != nil, Done: s.Done() || n.Failure != nil, Value: n.Estimate, Folds: n.Folds()}
	out.Stopped = n.Expansion.Stopped
	turns, _ := p.tree.Edge(n.ID) // the search has checked the edge
	out.Text, out.Logprobs = p.sampledIn(turns)
	out.Notes = p.job.notesIn(turns)
	if p.ReadsRewards() && out.Done && !out.Failed {
		reward, scored := s.Reward()
		out.Failed = !scored
		if scored {
			out.Reward = &reward
		}
	}
	p.hasUnscored = p.hasUnscored || p.ReadsRewards() && out.Failed
	return out
}

// sampledIn returns the text and the packed logprobs of the policy's replies among turns, without the notes of folds.
func (p *planner) sampledIn(turns []*rollout.Turn) (text string, logprobs []byte) {
	turns = repliesIn(turns)
	logprobs = packedLogprobs(turns)
	if p.isRehearsal {
		return madeUp, logprobs
	}
	return p.job.sampledText(turns...), logprobs
}

// changeOf returns the change that turns the messages before into after. For a segment that continues an unfinished
// reply, the change has only the new text.
func changeOf(before, after []rollout.Message) messageChange {
	for len(before) > 0 && len(after) > 0 && content.Same(before[0], after[0]) {
		before, after = before[1:], after[1:]
	}
	if len(before) == 1 && len(after) > 0 && after[0].Role == rollout.RoleAssistant {
		longer := before[0]
		text := strings.TrimPrefix(after[0].Content, longer.Content)
		reasoning := strings.TrimPrefix(after[0].Reasoning, longer.Reasoning)
		longer.Content += text
		longer.Reasoning += reasoning
		if content.Same(longer, after[0]) && len(longer.Pictures) == 0 && utf8.ValidString(text) && utf8.ValidString(reasoning) {
			// Copy the substrings, or each node would keep its whole reply in memory.
			return messageChange{More: []string{strings.Clone(text), strings.Clone(reasoning)}, Added: forPython(after[1:])}
		}
	}
	return messageChange{Drop: len(before), Added: forPython(after)}
}
