package gateway

import (
	"bytes"
	"fmt"
	"slices"

	"focus/cmd/internal/run/gateway/wire"
	"focus/internal/chatapi"
	"focus/internal/replay"
)

// OtherRecord is what a branch needs of one request for a model that is not the trained policy. The log of a run
// stores it under these field names.
type OtherRecord struct {
	Model, Route string
	// Asked orders it among the requests of the rollout, as [TurnRecord].Asked does.
	Asked int
	// Body has hashes in place of its pictures; see [wire.WithHashedFiles].
	Body   []byte
	Answer chatapi.RawAnswer
}

// othersBeforePoint returns the requests for other models that the parent has sent before the branch point.
func (p Past) othersBeforePoint() []OtherRecord {
	if len(p.Turns) == 0 {
		return nil
	}
	point := p.Record.Turns[len(p.Turns)-1].Asked
	return slices.DeleteFunc(slices.Clone(p.Others), func(r OtherRecord) bool { return r.Asked > point })
}

// otherRecords returns the requests for other models that a branch of this rollout may replay.
func (s *Session) otherRecords(log []*turn) (records []OtherRecord) {
	lastPoint := 0
	for _, t := range log {
		if t.isBranchPoint {
			lastPoint = max(lastPoint, t.requestedAt)
		}
	}
	for _, call := range s.others.calls {
		if call.Asked < lastPoint {
			records = append(records, call.OtherRecord)
		}
	}
	return records
}

// dropOverlappedPoints allows no branch at a turn during which another model had a request. Timing has decided what
// the program had done by then, and a replay has another timing.
func (s *Session) dropOverlappedPoints() {
	for _, t := range s.turns {
		overlaps := func(call *otherCall) bool {
			return call.Asked < t.repliedAt && (call.answeredAt == 0 || call.answeredAt > t.requestedAt)
		}
		if t.workspaceRecorded && slices.ContainsFunc(s.others.calls, overlaps) {
			t.workspaceRecorded = false
		}
	}
}

// replayCall gives a call the answer that the parent got. It returns nil if the parent has sent no such request. A
// new answer would not do: the parent's later replies were sampled after the old one. The caller holds s.mu.
func (s *Session) replayCall(call *otherCall) *otherCall {
	o := &s.others
	// Identical requests go first, because "check part 1" is similar to "check part 2".
	index := slices.IndexFunc(o.toReplay, func(r OtherRecord) bool { return r.Route == call.Route && bytes.Equal(r.Body, call.Body) })
	if index < 0 {
		index = s.findSimilarCall(call)
	}
	if index < 0 {
		s.fail(&Mismatch{"requests", fmt.Sprintf("a request for the model %s is none that the parent has sent", call.Model)})
		return nil
	}
	call.Answer = o.toReplay[index].Answer
	o.toReplay = slices.Delete(o.toReplay, index, index+1)
	s.clock++
	call.answeredAt = s.clock
	close(call.done)
	return call
}

// findSimilarCall returns the position of the first request to replay that is the same as a call by the rule of
// package replay, or else of the first that is similar, or -1.
func (s *Session) findSimilarCall(call *otherCall) int {
	texts := wire.Texts(call.Body)
	similar := -1
	for i, r := range s.others.toReplay {
		if r.Model != call.Model || r.Route != call.Route {
			continue
		}
		// The log of an older release has the pictures themselves.
		verdict := s.model.compareTexts(wire.Texts(wire.WithHashedFiles(r.Body)), texts)
		if verdict == replay.Same {
			return i
		}
		if verdict == replay.Similar && similar < 0 {
			similar = i
		}
	}
	s.inexact = s.inexact || similar >= 0
	return similar
}

// compareTexts returns the worst verdict on the texts of two requests.
func (m *Model) compareTexts(recorded, replayed []string) replay.Verdict {
	if len(recorded) != len(replayed) {
		return replay.OtherWord
	}
	worst := replay.Same
	for i := range recorded {
		// Two hashes are similar as texts, whatever pictures they stand for.
		if wire.IsHashedFile(recorded[i]) && recorded[i] != replayed[i] {
			return replay.OtherWord
		}
		verdict, _ := m.volatile.Compare(recorded[i], replayed[i])
		worst = max(worst, verdict)
	}
	return worst
}
