package dataset

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"hash"
	"math"

	"focus/dataset/internal/hashsort"
)

// digest is a hash of a set of rows that does not depend on their order.
type digest struct {
	rows hashsort.Sorter
	// format is that of the run.
	format int
}

// rowHash hashes the columns of one row. Lists and texts are hashed with their
// lengths, so that the end of each is known.
type rowHash struct {
	h   hash.Hash
	buf [8]byte
	// old says that the run has a format before 4.
	old bool
}

func (d *digest) newRow(t table) *rowHash {
	h := &rowHash{h: sha256.New(), old: d.format < 4}
	h.text(string(t))
	return h
}

func (h *rowHash) uint(v uint64)   { h.h.Write(binary.LittleEndian.AppendUint64(h.buf[:0], v)) }
func (h *rowHash) int(v int64)     { h.uint(uint64(v)) }
func (h *rowHash) float(v float64) { h.uint(math.Float64bits(v)) }
func (h *rowHash) text(v string)   { h.bytes([]byte(v)) }
func (h *rowHash) bytes(v []byte)  { h.int(int64(len(v))); h.h.Write(v) }
func (h *rowHash) ids(v []int32)   { h.list(littleEndian(v)) }

// list hashes a list of numbers. In old formats its length also takes the place of its first eight bytes, so
// these are not in the digest. The digests of stored runs depend on that.
func (h *rowHash) list(b []byte) {
	if !h.old {
		h.bytes(b)
		return
	}
	length, n := binary.LittleEndian.AppendUint64(h.buf[:0], uint64(len(b))), min(8, len(b))
	h.h.Write(length)
	h.h.Write(length[:n])
	h.h.Write(b[n:])
}

func (h *rowHash) flag(v bool) {
	if v {
		h.int(1)
		return
	}
	h.int(0)
}

func (h *rowHash) mask(v []int8) { h.list(littleEndian(v)) }

func (h *rowHash) floats(v []float32) {
	h.flag(v != nil)
	h.list(littleEndian(v))
}

func (h *rowHash) floatOrNull(v *float64) {
	h.flag(v != nil)
	if v != nil {
		h.float(*v)
	}
}

// addSample leaves out the attempt and the volatile part of info, because they
// can differ between equal runs. Old formats also leave out trained_rollouts and tools.
func (d *digest) addSample(s *Sample) error {
	h := d.newRow(tableSamples)
	for _, v := range []string{
		string(s.SampleID), string(s.RolloutID), string(s.GroupID), string(s.TaskID), string(s.TreeID), string(s.Kind),
		string(s.StopReason),
	} {
		h.text(v)
	}
	h.int(int64(s.Row))
	h.ids(s.Branch)
	h.ids(s.TokenIDs)
	h.mask(s.SampledMask)
	h.mask(s.LossMask)
	h.floats(s.Logprobs)
	h.floats(s.Advantages)
	h.floats(s.Weights)
	h.int(int64(s.PromptLen))
	h.int(int64(len(s.Spans)))
	for _, p := range s.Spans {
		h.ids([]int32{p.Start, p.Node, p.ContextVersion})
		h.text(string(p.Kind))
		h.text(string(p.Tag))
		h.text(string(p.Version))
	}
	for _, v := range []*float64{s.Reward, s.RewardOutcome, s.RewardStep, s.Return} {
		h.floatOrNull(v)
	}
	for _, v := range []bool{s.IsLastRow, s.Truncated, s.Exact, s.OutcomeAdaptive, s.Valid, s.Sampling != nil, s.Messages != nil} {
		h.flag(v)
	}
	if l := s.Sampling; l != nil {
		h.float(l.Temperature)
		h.float(l.TopP)
		h.int(int64(l.TopK))
		h.float(l.MinP)
	}
	h.int(s.Seed)
	if h.old {
		h.bytes(rewritten(s.Messages, inFormat1))
	} else {
		h.sinceFormat4(s)
	}
	info, err := s.steadyInfo()
	if err != nil {
		return err
	}
	h.int(int64(info.len()))
	h.h.Write(info.head)
	h.h.Write(info.rest)
	// Without this column, a row keeps the hash that it has in format 1.
	if s.AnchorLogprobs != nil {
		h.text(anchorColumn)
		h.floats(s.AnchorLogprobs)
	}
	h.pictures(s.Pictures)
	d.add(h)
	return nil
}

// sinceFormat4 hashes what older formats leave out, rewrite or do not have.
func (h *rowHash) sinceFormat4(s *Sample) {
	h.bytes(s.Messages)
	h.flag(s.Tools != nil)
	h.bytes(s.Tools)
	h.text(s.Agent)
	h.ids([]int32{s.TrainedRollouts, s.GivenTurns, int32(len(s.Arrays))})
	for _, a := range s.Arrays { // in a row that was read, each has one part
		h.text(a.Name)
		h.text(string(a.Type))
		h.ids(shapeOf(a))
		h.ids(a.Ends)
		h.bytes(a.Data)
	}
}

// addNode leaves out the server and the times.
func (d *digest) addNode(n *Node) {
	h := d.newRow(tableNodes)
	h.ids([]int32{n.Node, n.Parent, n.Depth, n.Visits, n.Pass, n.Tokens, n.Turns})
	h.ids(n.IDs)
	for _, v := range []string{string(n.Tree), n.Proposal, n.Allocator, n.Status} {
		h.text(v)
	}
	for _, v := range []*float64{n.Value, n.Prior, n.Reward} {
		h.floatOrNull(v)
	}
	if !h.old {
		h.text(n.Note)
	}
	h.pictures(n.Pictures)
	d.add(h)
}

func (d *digest) add(h *rowHash) { d.rows.Add(hashsort.Hash(h.h.Sum(nil))) }

// hex returns the SHA-256 of the sorted row hashes.
func (d *digest) hex() (string, error) {
	h := sha256.New()
	err := d.rows.Ascending(func(row hashsort.Hash) { h.Write(row[:]) })
	return hex.EncodeToString(h.Sum(nil)), err
}
