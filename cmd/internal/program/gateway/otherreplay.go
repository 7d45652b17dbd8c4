package gateway

import (
	"bytes"
	"fmt"
	"slices"

	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/client/chatapi"
	"focus/internal/resume/replay"
)

// OtherRecord is what a branch needs of one request for a model that is not the trained policy. The log of a run
// stores it under these field names.
type OtherRecord struct {
	Model, Route string
	// Asked is the time of the request on the session's clock, which also gives the turns their [TurnRecord].Asked.
	Asked int
	// Body is the body of the request, with hashes in place of its pictures; see [wire.WithHashedFiles].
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

// otherRecords returns the requests for other models that a branch of a rollout may replay.
func otherRecords(points []*turn, calls []*otherCall) (records []OtherRecord) {
	if len(points) == 0 {
		return nil
	}
	lastPoint := points[len(points)-1].requestedAt
	for _, call := range calls {
		if call.Asked < lastPoint {
			records = append(records, call.OtherRecord)
		}
	}
	return records
}

// dropOverlappedPoints allows no branch at a turn that was requested while another model had a request, or together with
// one. Timing has decided what the program had done by then, and a replay has another timing.
func dropOverlappedPoints(turns []*turn, calls []*otherCall) {
	for _, t := range turns {
		overlaps := func(call *otherCall) bool {
			if call.Asked > t.requestedAt {
				return t.isJoinedBy(call.Asked, call.requestTime)
			}
			return call.answeredAt == 0 || call.answeredAt > t.requestedAt
		}
		if t.workspaceRecorded && slices.ContainsFunc(calls, overlaps) {
			t.workspaceRecorded = false
		}
	}
}

// answerOther returns the answer that the parent got to a request for another model. A new answer would not do: the
// parent's later replies were sampled after the old one. The error is a [*Mismatch] if the parent has sent no such request.
func (r *replayer) answerOther(request *OtherRecord) (chatapi.RawAnswer, error) {
	// Identical requests go first, because "check part 1" is similar to "check part 2".
	index := slices.IndexFunc(r.othersLeft, func(recorded OtherRecord) bool {
		return recorded.Route == request.Route && bytes.Equal(recorded.Body, request.Body)
	})
	if index < 0 {
		index = r.findSimilarOther(request)
	}
	if index < 0 {
		return chatapi.RawAnswer{}, &Mismatch{"requests", fmt.Sprintf("a request for the model %s is none that the parent has sent", request.Model)}
	}
	answer := r.othersLeft[index].Answer
	r.othersLeft = slices.Delete(r.othersLeft, index, index+1)
	return answer, nil
}

// findSimilarOther returns the position in othersLeft of the first request whose texts package replay takes for the
// same as the new request's. Without one, it returns the position of the first request with similar texts, or -1.
func (r *replayer) findSimilarOther(request *OtherRecord) int {
	texts := wire.Texts(request.Body)
	similar := -1
	for i, recorded := range r.othersLeft {
		if recorded.Model != request.Model || recorded.Route != request.Route {
			continue
		}
		// The log of an older release has the pictures themselves.
		verdict := r.compareTexts(wire.Texts(wire.WithHashedFiles(recorded.Body)), texts)
		if verdict == replay.Same {
			return i
		}
		if verdict == replay.Similar && similar < 0 && !r.past.Exact {
			similar = i
		}
	}
	r.inexact = r.inexact || similar >= 0
	return similar
}

// compareTexts compares the texts of two requests pair by pair, and returns the verdict on the pair that differs most.
func (r *replayer) compareTexts(recorded, replayed []string) replay.Verdict {
	if len(recorded) != len(replayed) {
		return replay.OtherWord
	}
	worst := replay.Same
	for i := range recorded {
		// Package replay would take any two hashes for similar texts, whatever pictures they stand for. So hashes must
		// be equal.
		if wire.IsHashedFile(recorded[i]) && recorded[i] != replayed[i] {
			return replay.OtherWord
		}
		verdict, _ := r.volatile.Compare(recorded[i], replayed[i])
		worst = max(worst, verdict)
	}
	return worst
}
