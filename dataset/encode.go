package dataset

import (
	"time"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"

	"focus/rollout"
)

// sampleRow is a sample with its Info as JSON.
type sampleRow struct {
	*Sample
	info infoJSON
}

// sampleEncoders and nodeEncoders write the columns of schema.go. Their order does not matter.
var sampleEncoders = map[string]encoder[*sampleRow]{
	"sample_id":    func(c cell, s *sampleRow) { c.text(string(s.SampleID)) },
	rolloutColumn:  func(c cell, s *sampleRow) { c.text(string(s.RolloutID)) },
	"group_id":     func(c cell, s *sampleRow) { c.text(string(s.GroupID)) },
	"task_id":      func(c cell, s *sampleRow) { c.text(string(s.TaskID)) },
	treeIDColumn:   func(c cell, s *sampleRow) { c.text(string(s.TreeID)) },
	"attempt":      func(c cell, s *sampleRow) { c.int32(s.Attempt) },
	"row":          func(c cell, s *sampleRow) { c.int32(s.Row) },
	"is_last_row":  func(c cell, s *sampleRow) { c.flag(s.IsLastRow) },
	"kind":         func(c cell, s *sampleRow) { c.text(string(s.Kind)) },
	"branch":       func(c cell, s *sampleRow) { c.int32s(s.Branch) },
	"token_ids":    func(c cell, s *sampleRow) { c.int32s(s.TokenIDs) },
	"sampled_mask": func(c cell, s *sampleRow) { c.int8s(s.SampledMask) },
	"loss_mask":    func(c cell, s *sampleRow) { c.int8s(s.LossMask) },
	"logprobs":     func(c cell, s *sampleRow) { c.floats(s.Logprobs) },
	anchorColumn:   func(c cell, s *sampleRow) { c.floatsOrNull(s.AnchorLogprobs) },
	"advantages":   func(c cell, s *sampleRow) { c.floatsOrNull(s.Advantages) },
	"weights":      func(c cell, s *sampleRow) { c.floatsOrNull(s.Weights) },
	"prompt_len":   func(c cell, s *sampleRow) { c.int32(s.PromptLen) },

	"span_start":           ofSpans(func(c cell, p *Span) { c.int32(p.Start) }),
	"span_node":            ofSpans(func(c cell, p *Span) { c.int32(p.Node) }),
	"span_kind":            ofSpans(func(c cell, p *Span) { c.text(string(p.Kind)) }),
	"span_tag":             ofSpans(func(c cell, p *Span) { c.text(string(p.Tag)) }),
	"span_version":         ofSpans(func(c cell, p *Span) { c.text(string(p.Version)) }),
	"span_context_version": ofSpans(func(c cell, p *Span) { c.int32(p.ContextVersion) }),

	"reward":           func(c cell, s *sampleRow) { c.floatOrNull(s.Reward) },
	"reward_outcome":   func(c cell, s *sampleRow) { c.floatOrNull(s.RewardOutcome) },
	"reward_step":      func(c cell, s *sampleRow) { c.floatOrNull(s.RewardStep) },
	"return":           func(c cell, s *sampleRow) { c.floatOrNull(s.Return) },
	"stop_reason":      func(c cell, s *sampleRow) { c.text(string(s.StopReason)) },
	"truncated":        func(c cell, s *sampleRow) { c.flag(s.Truncated) },
	"exact":            func(c cell, s *sampleRow) { c.flag(s.Exact) },
	"outcome_adaptive": func(c cell, s *sampleRow) { c.flag(s.OutcomeAdaptive) },
	"valid":            func(c cell, s *sampleRow) { c.flag(s.Valid) },
	trainedColumn:      func(c cell, s *sampleRow) { c.int32(s.TrainedRollouts) },

	"temperature": ofSampling(func(c cell, l *Sampling) { c.float(l.Temperature) }),
	"top_p":       ofSampling(func(c cell, l *Sampling) { c.float(l.TopP) }),
	"top_k":       ofSampling(func(c cell, l *Sampling) { c.int32(l.TopK) }),
	"min_p":       ofSampling(func(c cell, l *Sampling) { c.float(l.MinP) }),

	"seed":         func(c cell, s *sampleRow) { c.int64(s.Seed) },
	messagesColumn: func(c cell, s *sampleRow) { c.textOrNull(s.Messages) },
	toolsColumn:    func(c cell, s *sampleRow) { c.textOrNull(s.Tools) },
	infoColumn:     func(c cell, s *sampleRow) { c.info(s.info) },
	agentColumn:    func(c cell, s *sampleRow) { c.text(s.Agent) },
	"given_turns":  func(c cell, s *sampleRow) { c.int32(s.GivenTurns) },
	"arrays":       func(c cell, s *sampleRow) { c.arrays(s.Sample) },
	picturesColumn: func(c cell, s *sampleRow) { c.pictures(s.Pictures) },

	rollout.ArrayTeacherLogprobs: func(c cell, s *sampleRow) { c.teacherLogprobs(s.Sample) },
}

var nodeEncoders = map[string]encoder[*Node]{
	"node":         func(c cell, n *Node) { c.int32(n.Node) },
	"parent":       func(c cell, n *Node) { c.parent(n.Parent) },
	treeColumn:     func(c cell, n *Node) { c.text(string(n.Tree)) },
	"depth":        func(c cell, n *Node) { c.int32(n.Depth) },
	"ids":          func(c cell, n *Node) { c.int32s(n.IDs) },
	"visits":       func(c cell, n *Node) { c.int32(n.Visits) },
	"value":        func(c cell, n *Node) { c.floatOrNull(n.Value) },
	"prior":        func(c cell, n *Node) { c.floatOrNull(n.Prior) },
	"reward":       func(c cell, n *Node) { c.floatOrNull(n.Reward) },
	"proposal":     func(c cell, n *Node) { c.text(n.Proposal) },
	"allocator":    func(c cell, n *Node) { c.text(n.Allocator) },
	"pass":         func(c cell, n *Node) { c.int32(n.Pass) },
	"tokens":       func(c cell, n *Node) { c.int32(n.Tokens) },
	"turns":        func(c cell, n *Node) { c.int32(n.Turns) },
	"status":       func(c cell, n *Node) { c.text(n.Status) },
	"server":       func(c cell, n *Node) { c.text(n.Server) },
	"started":      func(c cell, n *Node) { c.instant(n.Started) },
	"generate_us":  func(c cell, n *Node) { c.microseconds(n.Generate) },
	"apply_us":     func(c cell, n *Node) { c.microseconds(n.Apply) },
	noteColumn:     func(c cell, n *Node) { c.text(n.Note) },
	picturesColumn: func(c cell, n *Node) { c.pictures(n.Pictures) },
}

// ofSpans writes a list with one value for each span.
func ofSpans(encode encoder[*Span]) encoder[*sampleRow] {
	return func(c cell, s *sampleRow) {
		values := cell{c.list()}
		for i := range s.Spans {
			encode(values, &s.Spans[i])
		}
	}
}

// ofSampling writes a sampling parameter, or null if the turns of the row had different ones.
func ofSampling(encode encoder[*Sampling]) encoder[*sampleRow] {
	return func(c cell, s *sampleRow) {
		if s.Sampling == nil {
			c.null()
			return
		}
		encode(c, s.Sampling)
	}
}

// cell takes the next value of one column.
type cell struct{ b array.Builder }

func (c cell) text(v string)   { c.b.(*array.StringBuilder).Append(v) }
func (c cell) bytes(v []byte)  { c.b.(*array.BinaryBuilder).Append(v) }
func (c cell) int32(v int32)   { c.b.(*array.Int32Builder).Append(v) }
func (c cell) int64(v int64)   { c.b.(*array.Int64Builder).Append(v) }
func (c cell) float(v float64) { c.b.(*array.Float64Builder).Append(v) }
func (c cell) null()           { c.b.AppendNull() }

func (c cell) flag(v bool) {
	b := c.b.(*array.Int8Builder)
	if v {
		b.Append(1)
		return
	}
	b.Append(0)
}

func (c cell) floatOrNull(v *float64) {
	if v == nil {
		c.null()
		return
	}
	c.float(*v)
}

func (c cell) textOrNull(v []byte) {
	if v == nil {
		c.null()
		return
	}
	c.b.(*array.StringBuilder).BinaryBuilder.Append(v)
}

func (c cell) info(j infoJSON) {
	text := j.rest
	if len(j.head) > 0 {
		// A new buffer for each row would keep the garbage collector busy.
		text = recycled.take(sizeClass(j.len()))
		defer recycled.Free(text)
		text = append(append(text, j.head...), j.rest...)
	}
	c.b.(*array.StringBuilder).BinaryBuilder.Append(text)
}

func (c cell) list() array.Builder {
	l := c.b.(*array.ListBuilder)
	l.Append(true)
	return l.ValueBuilder()
}

func (c cell) int32s(v []int32)   { c.list().(*array.Int32Builder).AppendValues(v, nil) }
func (c cell) int8s(v []int8)     { c.list().(*array.Int8Builder).AppendValues(v, nil) }
func (c cell) floats(v []float32) { c.list().(*array.Float32Builder).AppendValues(v, nil) }

func (c cell) floatsOrNull(v []float32) {
	if v == nil {
		c.null()
		return
	}
	c.floats(v)
}

func (c cell) parent(v int32) {
	if v == NoParent {
		c.null()
		return
	}
	c.int32(v)
}

func (c cell) instant(v time.Time) {
	if v.IsZero() {
		c.null()
		return
	}
	c.b.(*array.TimestampBuilder).Append(arrow.Timestamp(v.UnixMicro()))
}

func (c cell) microseconds(v time.Duration) { c.int64(v.Round(time.Microsecond).Microseconds()) }
