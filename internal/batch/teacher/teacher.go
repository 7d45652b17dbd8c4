package teacher

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"focus/dataset"
	"focus/internal/fault/blame"
	"focus/internal/resume/replies"
	"focus/internal/turn/logprobs"
	"focus/policy"
	"focus/rollout"
)

// TooLong is why a rollout is left out that has a row beyond the teacher's window.
const TooLong = "teacher-window"

// Teacher scores rows. It is safe for concurrent use.
type Teacher struct {
	Keys
	// Name differs between any two teachers. Version names the present weights.
	Name    string
	Version func() rollout.PolicyVersion
	// Window and Score are abilities of the teacher, and Prepare is the student's for a task.
	Window  int
	Score   func(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID, k int) (policy.Scores, error)
	Prepare func(rollout.Task, []rollout.Message, []rollout.ToolSchema) (policy.Prompt, error)
	// PrepareOwn renders a prompt with the teacher's own template and tokenizer. It is nil if the teacher is the
	// policy, or has no server.
	PrepareOwn func([]rollout.Message, []rollout.ToolSchema) (policy.Prompt, error)
	// Weight is the weight of `credit: distill`, or 0.
	Weight float64

	leftOut atomic.Bool
	// sameSizes has the sizes of pictures that have passed [Teacher.CheckPictures].
	sameSizes sync.Map
}

// LeftOut reports whether a rollout has been too long so far.
func (t *Teacher) LeftOut() bool { return t.leftOut.Load() }

// Unfit returns the rollouts that the teacher cannot read to their end. A server needs space for one more id.
func (t *Teacher) Unfit(task rollout.Task, rows []*dataset.Sample) (map[rollout.RolloutID]bool, error) {
	unfit := map[rollout.RolloutID]bool{}
	for _, s := range rows {
		if !s.Valid || t.Window == 0 {
			continue
		}
		inputs, err := t.inputsOf(task, s)
		if err != nil {
			return nil, err
		}
		// The hint counts too. The whole rollout is left out, also if its other rows fit.
		if slices.ContainsFunc(inputs, func(in input) bool { return in.ids.Len() >= t.Window }) {
			unfit[s.RolloutID] = true
			t.leftOut.Store(true)
		}
	}
	return unfit, nil
}

// turn is a turn as the teacher reads it.
type turn struct {
	// question is its key in the log.
	question string
	// The sampled ids are those from at to end. The positions count the ids of the hint too.
	at, end int
	scores  policy.Scores
}

// request asks for the scores of some turns of one row. ids is the teacher's input for them.
type request struct {
	ids   rollout.Tokens
	turns []*turn
	// version names the weights in the questions of the turns.
	version rollout.PolicyVersion
}

// Teach adds the teacher's arrays to the valid rows of a task, and its part of their advantages.
func (t *Teacher) Teach(ctx context.Context, log *replies.Log, task rollout.Task, rows []*dataset.Sample) error {
	turns, requests, err := t.plan(log, task, rows)
	if err != nil {
		return err
	}
	all, ctx := errgroup.WithContext(policy.WithOrigin(ctx, policy.Origin{Session: string(task.Key())}))
	for _, r := range requests {
		all.Go(func() error { return t.ask(ctx, log, task, r) })
	}
	if err := all.Wait(); err != nil {
		return err
	}
	// The rows are filled only now, because the scores of a shared turn come with the request of another row.
	for i, s := range rows {
		for k, one := range turns[i] {
			t.fill(s, s.Info.Turns[k].At, one.scores)
		}
	}
	return nil
}

// plan returns the turns of each row, and the requests for those whose scores are not in the log.
func (t *Teacher) plan(log *replies.Log, task rollout.Task, rows []*dataset.Sample) (turns [][]*turn, requests []request, _ error) {
	byQuestion := map[string]*turn{}
	turns = make([][]*turn, len(rows))
	version := t.Version()
	name := fmt.Sprintf("%q %q %d ", t.Name, version, t.TopK)
	for i, s := range rows {
		if !s.Valid {
			continue // nobody trains on it
		}
		inputs, err := t.inputsOf(task, s)
		if err != nil {
			return nil, nil, err
		}
		for _, in := range inputs {
			var read rollout.Tokens
			var unscored []*turn
			for _, info := range in.turns {
				at := info.At + in.shift
				end := at + info.N
				// The question has the hash of all ids and pictures up to the end of the turn. So two branches share
				// the scores of their common turns, but not the scores of an equal reply to another observation.
				read = read.AppendFrom(in.ids.Truncate(end), read.Len())
				question := fmt.Sprintf("%s%d %d %x", name, at, info.N, read.Hash())
				if byQuestion[question] == nil {
					one := &turn{question: question, at: at, end: end}
					byQuestion[question] = one
					answer, _ := log.Taught(task.Key(), []byte(question)) // decode refuses a missing answer
					if !one.decode(answer, t.TopK) {
						unscored = append(unscored, one)
					}
				}
				turns[i] = append(turns[i], byQuestion[question])
			}
			for _, run := range splitAtPictures(in.ids, unscored) {
				requests = append(requests, request{in.ids, run, version})
			}
		}
	}
	return turns, requests, nil
}

// ask scores the turns of a request and logs their scores.
func (t *Teacher) ask(ctx context.Context, log *replies.Log, task rollout.Task, r request) error {
	// One request covers all turns and the observations between them, whose scores are not kept.
	from := r.turns[0].at
	to := r.turns[len(r.turns)-1].end
	k := t.TopK
	var got policy.Scores
	// No row is written without its teacher, so the group waits for a server that fails.
	err := blame.Await(ctx, func() (err error) {
		prefix := r.ids.Truncate(from)
		err = t.CheckPictures(prefix)
		if err == nil {
			got, err = t.Score(ctx, prefix, r.ids.Truncate(to).From(from), k)
		}
		if worthWaiting(err) {
			return blame.Mark(blame.Gone, err)
		}
		return err
	})
	if err != nil {
		return err
	}
	if err := Check(got, to-from, k); err != nil {
		return err
	}
	for _, one := range r.turns {
		a, b := one.at-from, one.end-from
		one.scores = policy.Scores{Logprobs: got.Logprobs[a:b], TopIDs: got.TopIDs[a*k : b*k], TopLogprobs: got.TopLogprobs[a*k : b*k]}
		// After an update, a resumed run with the first weights would take these scores for theirs.
		if t.Version() == r.version {
			log.Teach(task.Key(), []byte(one.question), one.encode())
		}
	}
	return nil
}

// worthWaiting reports whether an error may end by itself, as when a server restarts or is overloaded. A
// refusal, a malformed reply or a mistake in the job would come again.
func worthWaiting(err error) bool {
	e, ok := errors.AsType[*policy.Error](err)
	return ok && e.Temporary() && e.Kind != policy.KindBadReply && blame.Of(err) != blame.Job
}

// Check returns an error unless the scores cover n ids with k alternatives each. It rounds logprobs above 0 down.
func Check(s policy.Scores, n, k int) error {
	return logprobs.Check(s.Logprobs, s.TopIDs, s.TopLogprobs, n, k)
}

// fill writes the scores of a turn that begins at a position of a row.
func (t *Teacher) fill(s *dataset.Sample, at int, got policy.Scores) {
	if len(got.Logprobs) == 0 {
		return
	}
	s.Arrays = append(s.Arrays, rollout.FloatArray(rollout.ArrayTeacherLogprobs, at, got.Logprobs))
	if t.TopK > 0 {
		s.Arrays = append(s.Arrays, rollout.IntArray(rollout.ArrayTeacherTopIDs, at, got.TopIDs, t.TopK), rollout.FloatArray(rollout.ArrayTeacherTopLogprobs, at, got.TopLogprobs, t.TopK))
	}
	// A row without credit must not get advantages from the teacher alone.
	if t.Weight == 0 || s.Advantages == nil {
		return
	}
	// If the row was sampled with other parameters than the run's own, such as a higher temperature, the anchor has the
	// logprobs of the policy that is trained.
	own := s.Logprobs
	if s.AnchorLogprobs != nil {
		own = s.AnchorLogprobs
	}
	// A token that the teacher finds more likely than the policy does gets more advantage: with the weight 1,
	// the logprobs -0.5 and -2 add 1.5. A shared turn gets it in each row, and the loss mask decides where it counts.
	for i, lp := range got.Logprobs {
		s.Advantages[at+i] += float32(t.Weight * float64(lp-own[at+i]))
	}
}

// encode returns the scores as the log keeps them: the logprobs of the sampled ids, the logprobs of the most likely
// ids, and these ids.
func (one *turn) encode() []byte {
	b, _ := binary.Append(nil, binary.LittleEndian, slices.Concat(one.scores.Logprobs, one.scores.TopLogprobs)) // numbers can always be written
	b, _ = binary.Append(b, binary.LittleEndian, one.scores.TopIDs)
	return b
}

// decode reports whether b has the scores of the turn. A turn without ids needs none.
func (one *turn) decode(b []byte, k int) bool {
	n := one.end - one.at
	if len(b) != 4*n*(1+2*k) {
		return false
	}
	floats, ids := make([]float32, n*(1+k)), make([]rollout.TokenID, n*k)
	_, _ = binary.Decode(b, binary.LittleEndian, floats) // the length is right
	_, _ = binary.Decode(b[4*len(floats):], binary.LittleEndian, ids)
	one.scores = policy.Scores{Logprobs: floats[:n], TopIDs: ids, TopLogprobs: floats[n:]}
	return true
}
