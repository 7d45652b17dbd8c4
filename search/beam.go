package search

import (
	"encoding/binary"
	"errors"
	"slices"

	"focus/rollout"
)

// Beam continues only the best checkpoints of each depth. It waits for all
// edges of a depth before it chooses. The checkpoints that it drops are never
// continued, so their rollouts have no outcome. Rollouts that end leave the
// beam and become leaves. Of checkpoints with the same ids it keeps one,
// because a confident policy often repeats itself.
type Beam struct {
	// Keep is the number of nodes that are continued at each depth. Default 4.
	Keep int `yaml:"keep"`
	// Children is the number of continuations of each kept node. The root has Keep
	// times as many, so that every depth has the same number of candidates. Default 4.
	Children int `yaml:"children"`
	// Depth is the last depth at which nodes are chosen. After it, each path is
	// run to its end. Default 0: they are chosen at every depth.
	Depth int `yaml:"depth"`
	// Rank says how the candidates are ordered. confidence: the least uncertain first.
	// estimate: the highest estimate of a value model first. Default confidence.
	Rank Rank `yaml:"rank"`
	// Score measures confidence. Default [MeanSurprise].
	Score Uncertainty
}

// DefaultBeam has sixteen candidates at each depth.
func DefaultBeam() Beam {
	return Beam{Keep: 4, Children: 4, Rank: ByConfidence, Score: MeanSurprise{}}
}

// Validate reports every field out of range.
func (c Beam) Validate() error {
	errs := []error{
		atLeast(map[string]bound{"keep": {c.Keep, 1}, "children": {c.Children, 1}, "depth": {c.Depth, 0}}),
		limited("keep × children", c.Keep, c.Children), c.Rank.validate(ByConfidence, ByEstimate),
	}
	if c.Score == nil {
		errs = append(errs, errors.New("score is missing"))
	}
	return errors.Join(errs...)
}

// Strategy returns one pass. The number of rollouts is not known in advance.
func (c Beam) Strategy() Strategy {
	s := Strategy{Name: "beam", Credit: "td", Passes: []Pass{{Allocator: c}}, PlannedRollouts: c.Keep * c.Children}
	if c.Depth > 0 {
		s.PlannedRollouts = c.Keep // each node that is kept at that depth has one rollout
	}
	return s
}

// Name returns "beam".
func (Beam) Name() string { return "beam" }

// Traits says that a ranking by estimates uses outcomes. Logprobs are not
// outcomes.
func (c Beam) Traits() Traits {
	return Traits{Inner: true, Hindsight: true, OutcomeAdaptive: c.Rank == ByEstimate, Values: c.Rank == ByEstimate, Logprobs: c.Rank == ByConfidence}
}

// Open starts a pass.
func (c Beam) Open(v *View) Selector {
	if c.Score == nil {
		c.Score = DefaultBeam().Score
	}
	s := &beamSelector{Beam: c, v: v, queue: queue{view: v}}
	s.queue.add(Pick{From: Root, Decisions: 1}, c.Keep*c.Children)
	return s
}

// beamSelector collects the candidates of the current depth.
type beamSelector struct {
	Beam
	v     *View
	queue queue
	// out is the number of picks without a result.
	out   int
	level []standing
}

func (s *beamSelector) Next() (Pick, bool) {
	next, ok := s.queue.Next()
	if !ok && s.out == 0 {
		s.choose()
		next, ok = s.queue.Next()
	}
	if ok {
		s.out++
	}
	return next, ok
}

func (s *beamSelector) Applied(_ Expansion, nodes []*Node) {
	s.out--
	if end := nodes[len(nodes)-1]; s.v.Room(end) {
		s.level = append(s.level, s.Rank.stand(end, s.Score))
	}
}

// choose queues the children of the best checkpoints of a depth.
func (s *beamSelector) choose() {
	slices.SortFunc(s.level, standing.order)
	kept, byReply := 0, map[string][]*Node{}
	for _, at := range s.level {
		n := s.v.Tree().Node(at.id)
		if kept == s.Keep {
			break
		}
		key := reply(n)
		if slices.ContainsFunc(byReply[key], func(k *Node) bool { return alike(k, n) }) {
			continue
		}
		byReply[key] = append(byReply[key], n)
		kept++
		if s.Depth > 0 && n.Depth >= s.Depth {
			s.queue.add(Pick{From: n.ID}, 1)
		} else {
			s.queue.add(Pick{From: n.ID, Decisions: 1}, s.Children)
		}
	}
	s.level = nil
}

// alike reports whether two checkpoints hold the same ids and the environment
// gave the same answer to the last reply.
func alike(a, b *Node) bool {
	// The prompt of a fold can leave out the last reply, so equal folds are not enough.
	return sameTurn(a.State.Last(), b.State.Last()) && sameTurn(beforeFolds(a), beforeFolds(b))
}

// beforeFolds returns the last turn that is no fold, or the first turn if all are.
func beforeFolds(n *Node) (t *rollout.Turn) {
	for t = range n.State.Backward() {
		if t.Tag != rollout.TagFold {
			break
		}
	}
	return t
}

func sameTurn(x, y *rollout.Turn) bool {
	return x.Context.Equal(y.Context) && slices.EqualFunc(observed(x), observed(y), rollout.Message.SameContent)
}

// reply returns the ids of the last turn as a map key. Checkpoints that are
// alike have the same key.
func reply(n *Node) string {
	var b []byte
	for _, id := range n.State.Last().Sampled() {
		b = binary.LittleEndian.AppendUint32(b, uint32(id))
	}
	return string(b)
}

func observed(t *rollout.Turn) []rollout.Message {
	if t.Transition == nil {
		return nil
	}
	return t.Transition.Observations
}
