package dataset

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/goccy/go-json"

	"focus/rollout"
)

// scan reads a row, column by column, in the order of the schema. It copies all
// data unless it borrows, so the batch may be released.
type scan struct {
	rec     arrow.Record
	at, row int
	// borrows says that lists of numbers and JSON stay in the memory of the batch.
	borrows bool
	// err is the first null in a column that does not allow it.
	err error
}

func (s *scan) next() arrow.Array {
	s.at++
	return s.rec.Column(s.at - 1)
}

func (s *scan) must() arrow.Array {
	a := s.next()
	if a.IsNull(s.row) && s.err == nil {
		s.err = fmt.Errorf("column %s is null: %w", s.rec.ColumnName(s.at-1), ErrLength)
	}
	return a
}

func (s *scan) text() string { return strings.Clone(s.must().(*array.String).Value(s.row)) }
func (s *scan) int32() int32 { return s.must().(*array.Int32).Value(s.row) }
func (s *scan) int64() int64 { return s.must().(*array.Int64).Value(s.row) }

// flag reads a column with 0 or 1.
func (s *scan) flag() bool {
	v := s.must().(*array.Int8).Value(s.row)
	if v != 0 && v != 1 && s.err == nil {
		s.err = fmt.Errorf("column %s is %d, want 0 or 1: %w", s.rec.ColumnName(s.at-1), v, ErrMask)
	}
	return v == 1
}

func (s *scan) floatOrNull() *float64 {
	a := s.next().(*array.Float64)
	if a.IsNull(s.row) {
		return nil
	}
	v := a.Value(s.row)
	return &v
}

func (s *scan) list(a arrow.Array) (arrow.Array, int64, int64) {
	l := a.(*array.List)
	if l.ListValues().NullN() > 0 && s.err == nil {
		s.err = fmt.Errorf("column %s has a null in a list: %w", s.rec.ColumnName(s.at-1), ErrLength)
	}
	from, to := l.ValueOffsets(s.row)
	return l.ListValues(), from, to
}

// keep returns a part of the batch for a row.
func keep[T any](s *scan, values []T) []T {
	if s.borrows {
		return slices.Clip(values)
	}
	return slices.Clone(values)
}

func (s *scan) int32s() []int32 {
	a, from, to := s.list(s.must())
	return keep(s, a.(*array.Int32).Int32Values()[from:to])
}

func (s *scan) int8s() []int8 {
	a, from, to := s.list(s.must())
	return keep(s, a.(*array.Int8).Int8Values()[from:to])
}

func (s *scan) texts() []string {
	a, from, to := s.list(s.must())
	out := make([]string, 0, to-from)
	for i := from; i < to; i++ {
		out = append(out, strings.Clone(a.(*array.String).Value(int(i))))
	}
	return out
}

func (s *scan) floats() []float32 { return s.float32s(s.must()) }

func (s *scan) floatsOrNull() []float32 {
	a := s.next()
	if a.IsNull(s.row) {
		return nil
	}
	return s.float32s(a)
}

// has reports whether the next column has this name. Older formats do not have all columns.
func (s *scan) has(name string) bool {
	return s.at < int(s.rec.NumCols()) && s.rec.ColumnName(s.at) == name
}

func (s *scan) anchor() []float32 {
	if !s.has(anchorColumn) {
		return nil
	}
	return s.floatsOrNull()
}

func (s *scan) trainedRollouts() int32 {
	if !s.has(trainedColumn) {
		return -1
	}
	return s.int32()
}

func (s *scan) float32s(a arrow.Array) []float32 {
	values, from, to := s.list(a)
	if from == to {
		return []float32{} // nil would be null
	}
	return keep(s, values.(*array.Float32).Float32Values()[from:to])
}

func (r *Run) readSample(rec arrow.Record, row int) (*Sample, error) {
	s, err := r.sampleOf(&scan{rec: rec, row: row})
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

// sampleOf reads a row whose task still has its references.
func (r *Run) sampleOf(c *scan) (*Sample, error) {
	info := c.rec.Column(c.rec.Schema().FieldIndices(infoColumn)[0]).(*array.String).Value(c.row)
	task, err := r.tasks.read(info)
	if err != nil {
		return nil, err
	}
	// A borrowed row keeps its batch, and the rows of a tree would keep every copy of a large task.
	c.borrows = c.borrows && task == nil
	s := &Sample{
		task: task,

		SampleID: rollout.SampleID(c.text()), RolloutID: rollout.RolloutID(c.text()), GroupID: rollout.GroupID(c.text()),
		TaskID: rollout.TaskID(c.text()), TreeID: rollout.TreeID(c.text()),
		Attempt: c.int32(), Row: c.int32(), IsLastRow: c.flag(), Kind: Kind(c.text()), Branch: c.int32s(),
		TokenIDs: c.int32s(), SampledMask: c.int8s(), LossMask: c.int8s(), Logprobs: c.floats(), AnchorLogprobs: c.anchor(),
		Advantages: c.floatsOrNull(), Weights: c.floatsOrNull(), PromptLen: c.int32(),
		Spans:  c.spans(),
		Reward: c.floatOrNull(), RewardOutcome: c.floatOrNull(), RewardStep: c.floatOrNull(), Return: c.floatOrNull(),
		StopReason: rollout.StopReason(c.text()), Truncated: c.flag(), Exact: c.flag(), OutcomeAdaptive: c.flag(), Valid: c.flag(),
		TrainedRollouts: c.trainedRollouts(), Sampling: c.sampling(), Seed: c.int64(), Messages: c.json(),
	}
	if c.has(toolsColumn) {
		s.Tools = c.json()
	} else {
		s.Messages = rewritten(s.Messages, encodeMessages)
	}
	c.must() // info
	if c.has(agentColumn) {
		s.Agent, s.GivenTurns, s.Arrays = c.text(), c.int32(), c.arrays(s.Len())
	}
	s.Pictures = c.pictures(s.Len())
	if c.err != nil {
		return nil, c.err
	}
	if err := s.decodeInfo(info); err != nil {
		return nil, fmt.Errorf("info: %w: %w", err, ErrText)
	}
	return s, nil
}

func (s *scan) spans() []Span {
	start, node, kind, tag, version, contextVersion := s.int32s(), s.int32s(), s.texts(), s.texts(), s.texts(), s.int32s()
	n := len(start)
	if len(node) != n || len(kind) != n || len(tag) != n || len(version) != n || len(contextVersion) != n {
		if s.err == nil {
			s.err = fmt.Errorf("the span columns have different lengths: %w", ErrSpan)
		}
		return nil
	}
	out := make([]Span, n)
	for i := range out {
		out[i] = Span{
			Start: start[i], Node: node[i], Kind: rollout.PieceKind(kind[i]), Tag: rollout.Tag(tag[i]),
			Version: rollout.PolicyVersion(version[i]), ContextVersion: contextVersion[i],
		}
	}
	return out
}

func (s *scan) sampling() *Sampling {
	temperature, topP := s.floatOrNull(), s.floatOrNull()
	topK := s.next().(*array.Int32)
	minP := s.floatOrNull()
	if temperature == nil || topP == nil || topK.IsNull(s.row) || minP == nil {
		if (temperature != nil || topP != nil || topK.IsValid(s.row) || minP != nil) && s.err == nil {
			s.err = fmt.Errorf("temperature, top_p, top_k and min_p must all be null or all be set: %w", ErrIdentity)
		}
		return nil
	}
	return &Sampling{Temperature: *temperature, TopP: *topP, TopK: topK.Value(s.row), MinP: *minP}
}

func (s *scan) json() json.RawMessage {
	a := s.next().(*array.String)
	if a.IsNull(s.row) {
		return nil
	}
	if a.ValueLen(s.row) == 0 {
		return json.RawMessage{} // nil would be null
	}
	from := a.ValueOffset(s.row) - a.ValueOffset(0)
	return keep(s, a.ValueBytes()[from:][:a.ValueLen(s.row)])
}

func readNode(rec arrow.Record, row int) (*Node, error) {
	return nodeOf(&scan{rec: rec, row: row})
}

func nodeOf(c *scan) (*Node, error) {
	n := &Node{
		Node: c.int32(), Parent: c.parent(), Tree: rollout.TreeID(c.text()), Depth: c.int32(), IDs: c.int32s(),
		Visits: c.int32(), Value: c.floatOrNull(), Prior: c.floatOrNull(), Reward: c.floatOrNull(),
		Proposal: c.text(), Allocator: c.text(), Pass: c.int32(), Tokens: c.int32(), Turns: c.int32(),
		Status: c.text(), Server: c.text(), Started: c.instant(),
		Generate: time.Duration(c.int64()) * time.Microsecond, Apply: time.Duration(c.int64()) * time.Microsecond,
	}
	if c.has(noteColumn) {
		n.Note = c.text()
	}
	n.Pictures = c.pictures(len(n.IDs))
	return n, c.err
}

func (s *scan) parent() int32 {
	a := s.next().(*array.Int32)
	if a.IsNull(s.row) {
		return NoParent
	}
	return a.Value(s.row)
}

func (s *scan) instant() time.Time {
	a := s.next().(*array.Timestamp)
	if a.IsNull(s.row) {
		return time.Time{}
	}
	return time.UnixMicro(int64(a.Value(s.row))).UTC()
}
