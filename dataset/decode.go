package dataset

import (
	"fmt"

	"github.com/apache/arrow/go/v17/arrow"

	"focus/rollout"
)

// storedSample is a sample while it is read. The other fields are the columns that only make sense together.
type storedSample struct {
	*Sample
	spanStart, spanNode, spanContextVersion []int32
	spanKind, spanTag, spanVersion          []string
	temperature, topP, minP                 *float64
	topK                                    *int32
	teacherLogprobs                         []float32
	arrays                                  []arrayEntry
}

// sampleDecoders and nodeDecoders read the columns of schema.go. Their order does not matter.
var sampleDecoders = map[string]decoder[storedSample]{
	"sample_id":    func(c *scan, s *storedSample) { s.SampleID = rollout.SampleID(c.text()) },
	rolloutColumn:  func(c *scan, s *storedSample) { s.RolloutID = rollout.RolloutID(c.text()) },
	"group_id":     func(c *scan, s *storedSample) { s.GroupID = rollout.GroupID(c.text()) },
	"task_id":      func(c *scan, s *storedSample) { s.TaskID = rollout.TaskID(c.text()) },
	treeIDColumn:   func(c *scan, s *storedSample) { s.TreeID = rollout.TreeID(c.text()) },
	"attempt":      func(c *scan, s *storedSample) { s.Attempt = c.int32() },
	"row":          func(c *scan, s *storedSample) { s.Row = c.int32() },
	"is_last_row":  func(c *scan, s *storedSample) { s.IsLastRow = c.flag() },
	"kind":         func(c *scan, s *storedSample) { s.Kind = Kind(c.text()) },
	"branch":       func(c *scan, s *storedSample) { s.Branch = c.int32s() },
	"token_ids":    func(c *scan, s *storedSample) { s.TokenIDs = c.int32s() },
	"sampled_mask": func(c *scan, s *storedSample) { s.SampledMask = c.int8s() },
	"loss_mask":    func(c *scan, s *storedSample) { s.LossMask = c.int8s() },
	"logprobs":     func(c *scan, s *storedSample) { s.Logprobs = c.floats() },
	anchorColumn:   func(c *scan, s *storedSample) { s.AnchorLogprobs = c.floatsOrNull() },
	"advantages":   func(c *scan, s *storedSample) { s.Advantages = c.floatsOrNull() },
	"weights":      func(c *scan, s *storedSample) { s.Weights = c.floatsOrNull() },
	"prompt_len":   func(c *scan, s *storedSample) { s.PromptLen = c.int32() },

	"span_start":           func(c *scan, s *storedSample) { s.spanStart = c.int32s() },
	"span_node":            func(c *scan, s *storedSample) { s.spanNode = c.int32s() },
	"span_kind":            func(c *scan, s *storedSample) { s.spanKind = c.texts() },
	"span_tag":             func(c *scan, s *storedSample) { s.spanTag = c.texts() },
	"span_version":         func(c *scan, s *storedSample) { s.spanVersion = c.texts() },
	"span_context_version": func(c *scan, s *storedSample) { s.spanContextVersion = c.int32s() },

	"reward":           func(c *scan, s *storedSample) { s.Reward = c.floatOrNull() },
	"reward_outcome":   func(c *scan, s *storedSample) { s.RewardOutcome = c.floatOrNull() },
	"reward_step":      func(c *scan, s *storedSample) { s.RewardStep = c.floatOrNull() },
	"return":           func(c *scan, s *storedSample) { s.Return = c.floatOrNull() },
	"stop_reason":      func(c *scan, s *storedSample) { s.StopReason = rollout.StopReason(c.text()) },
	"truncated":        func(c *scan, s *storedSample) { s.Truncated = c.flag() },
	"exact":            func(c *scan, s *storedSample) { s.Exact = c.flag() },
	"outcome_adaptive": func(c *scan, s *storedSample) { s.OutcomeAdaptive = c.flag() },
	"valid":            func(c *scan, s *storedSample) { s.Valid = c.flag() },
	trainedColumn:      func(c *scan, s *storedSample) { s.TrainedRollouts = c.int32() },

	"temperature": func(c *scan, s *storedSample) { s.temperature = c.floatOrNull() },
	"top_p":       func(c *scan, s *storedSample) { s.topP = c.floatOrNull() },
	"top_k":       func(c *scan, s *storedSample) { s.topK = c.int32OrNull() },
	"min_p":       func(c *scan, s *storedSample) { s.minP = c.floatOrNull() },

	"seed":         func(c *scan, s *storedSample) { s.Seed = c.int64() },
	messagesColumn: func(c *scan, s *storedSample) { s.Messages = c.json() },
	toolsColumn:    func(c *scan, s *storedSample) { s.Tools = c.json() },
	agentColumn:    func(c *scan, s *storedSample) { s.Agent = c.text() },
	"given_turns":  func(c *scan, s *storedSample) { s.GivenTurns = c.int32() },
	"arrays":       func(c *scan, s *storedSample) { s.arrays = decodeEntries(c, arrayDecoders) },
	picturesColumn: func(c *scan, s *storedSample) { s.Pictures = decodeEntries(c, pictureDecoders) },

	rollout.ArrayTeacherLogprobs: func(c *scan, s *storedSample) { s.teacherLogprobs = c.floatsOrNull() },
	// storedSamples reads the text first, because its task decides whether the other columns are borrowed.
	infoColumn: func(c *scan, _ *storedSample) { c.must() },
}

var nodeDecoders = map[string]decoder[Node]{
	"node":         func(c *scan, n *Node) { n.Node = c.int32() },
	"parent":       func(c *scan, n *Node) { n.Parent = c.parent() },
	treeColumn:     func(c *scan, n *Node) { n.Tree = rollout.TreeID(c.text()) },
	"depth":        func(c *scan, n *Node) { n.Depth = c.int32() },
	"ids":          func(c *scan, n *Node) { n.IDs = c.int32s() },
	"visits":       func(c *scan, n *Node) { n.Visits = c.int32() },
	"value":        func(c *scan, n *Node) { n.Value = c.floatOrNull() },
	"prior":        func(c *scan, n *Node) { n.Prior = c.floatOrNull() },
	"reward":       func(c *scan, n *Node) { n.Reward = c.floatOrNull() },
	"proposal":     func(c *scan, n *Node) { n.Proposal = c.text() },
	"allocator":    func(c *scan, n *Node) { n.Allocator = c.text() },
	"pass":         func(c *scan, n *Node) { n.Pass = c.int32() },
	"tokens":       func(c *scan, n *Node) { n.Tokens = c.int32() },
	"turns":        func(c *scan, n *Node) { n.Turns = c.int32() },
	"status":       func(c *scan, n *Node) { n.Status = c.text() },
	"server":       func(c *scan, n *Node) { n.Server = c.text() },
	"started":      func(c *scan, n *Node) { n.Started = c.instant() },
	"generate_us":  func(c *scan, n *Node) { n.Generate = c.microseconds() },
	"apply_us":     func(c *scan, n *Node) { n.Apply = c.microseconds() },
	noteColumn:     func(c *scan, n *Node) { n.Note = c.text() },
	picturesColumn: func(c *scan, n *Node) { n.Pictures = decodeEntries(c, pictureDecoders) },
}

// readSamples is the [batchReader] of samples.
func (r *Run) readSamples(rec arrow.Record) rowReader[Sample] {
	read := r.storedSamples(&scan{rec: rec})
	return func(row int) (*Sample, error) {
		s, err := read(row)
		if err != nil {
			return nil, err
		}
		if s.task != nil {
			if s.Info.Task, err = s.task.whole(); err != nil {
				return nil, err
			}
		}
		if s.Info.Task.Large != nil {
			return nil, fmt.Errorf("info: task.large is not in the form that focus writes: %w", ErrText)
		}
		return r.withPictures(s), nil
	}
}

// storedSamples reads rows whose task still has its references.
func (r *Run) storedSamples(c *scan) rowReader[Sample] {
	bound := bind(c.rec.Schema().Fields(), sampleDecoders)
	infos := textColumn(c.rec, infoColumn)
	hasTools := c.rec.Schema().HasField(toolsColumn)
	var s storedSample
	return func(row int) (*Sample, error) {
		info := infos.Value(row)
		task, err := r.tasks.read(info)
		if err != nil {
			return nil, err
		}
		// A borrowed row keeps its batch, and the rows of a tree would keep every copy of a large task.
		c.borrows = c.borrows && task == nil
		// TrainedRollouts stays -1 in the formats that lack the column.
		s = storedSample{Sample: &Sample{task: task, TrainedRollouts: -1}}
		if err := decodeRow(c, bound, row, &s); err != nil {
			return nil, err
		}
		if err := s.join(); err != nil {
			return nil, err
		}
		if !hasTools {
			s.Messages = rewritten(s.Messages, encodeMessages)
		}
		if err := s.decodeInfo(info); err != nil {
			return nil, fmt.Errorf("info: %w: %w", err, ErrText)
		}
		return s.Sample, nil
	}
}

// join sets and checks the fields of the sample that depend on several columns.
func (s *storedSample) join() error {
	if err := s.joinSpans(); err != nil {
		return err
	}
	if err := s.joinSampling(); err != nil {
		return err
	}
	if err := s.joinArrays(); err != nil {
		return err
	}
	return checkStoredPictures(s.Pictures, s.Len())
}

func (s *storedSample) joinSpans() error {
	n := len(s.spanStart)
	if len(s.spanNode) != n || len(s.spanKind) != n || len(s.spanTag) != n || len(s.spanVersion) != n || len(s.spanContextVersion) != n {
		return fmt.Errorf("the span columns have different lengths: %w", ErrSpan)
	}
	s.Spans = make([]Span, n)
	for i := range s.Spans {
		s.Spans[i] = Span{
			Start: s.spanStart[i], Node: s.spanNode[i], Kind: rollout.PieceKind(s.spanKind[i]), Tag: rollout.Tag(s.spanTag[i]),
			Version: rollout.PolicyVersion(s.spanVersion[i]), ContextVersion: s.spanContextVersion[i],
		}
	}
	return nil
}

func (s *storedSample) joinSampling() error {
	if s.temperature == nil && s.topP == nil && s.topK == nil && s.minP == nil {
		return nil
	}
	if s.temperature == nil || s.topP == nil || s.topK == nil || s.minP == nil {
		return fmt.Errorf("temperature, top_p, top_k and min_p must all be null or all be set: %w", ErrIdentity)
	}
	s.Sampling = &Sampling{Temperature: *s.temperature, TopP: *s.topP, TopK: *s.topK, MinP: *s.minP}
	return nil
}

// readNodes is the [batchReader] of nodes.
func readNodes(rec arrow.Record) rowReader[Node] { return storedNodes(&scan{rec: rec}) }

func storedNodes(c *scan) rowReader[Node] {
	bound := bind(c.rec.Schema().Fields(), nodeDecoders)
	return func(row int) (*Node, error) {
		n := new(Node)
		if err := decodeRow(c, bound, row, n); err != nil {
			return nil, err
		}
		return n, checkStoredPictures(n.Pictures, len(n.IDs))
	}
}
