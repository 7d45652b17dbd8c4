package weights

import (
	"cmp"
	"context"
	"fmt"
	"sync"

	"github.com/tidwall/gjson"

	"focus/policy/internal/dialect"
)

// rank is one data-parallel engine of a replica, with its own copy of the weights. Most replicas have only one.
type rank struct {
	replica *replica
	index   int
	// before and after are the rank's predictions on a fixed text before and after the update. finding says what they
	// show, for the report.
	before, after []prediction
	finding       string
	// isOther says that after has failed the check.
	isOther bool
}

// findRanks asks how many data-parallel ranks a server has, if the update checks logprobs. A server that does not
// answer is refused, because the check could miss one of its ranks.
func (r *replica) findRanks(ctx context.Context) (err error) {
	if r.update.Text == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	count := dialect.VLLMRanks
	if r.sglang() {
		count = dialect.SGLangRanks
	}
	var n int
	for range 3 {
		n, err = count(ctx, r.conn)
		if err == nil {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("count its data-parallel ranks: %w", err)
	}
	for i := range n {
		r.ranks = append(r.ranks, &rank{replica: r, index: i})
	}
	return nil
}

// eachRank runs step on all ranks of a replica at the same time, and returns the first error.
func (r *replica) eachRank(step func(*rank) error) error {
	errs := make([]error, len(r.ranks))
	var steps sync.WaitGroup
	for i, k := range r.ranks {
		steps.Go(func() {
			errs[i] = step(k)
			if errs[i] != nil && len(r.ranks) > 1 {
				errs[i] = fmt.Errorf("rank %d: %w", i, errs[i])
			}
		})
	}
	steps.Wait()
	return cmp.Or(errs...)
}

// finding returns the part of the report line that says what the check of logprobs has shown. All ranks have passed the
// check, so it describes only the first.
func (r *replica) finding() string {
	switch len(r.ranks) {
	case 0:
		return ""
	case 1:
		return r.ranks[0].finding
	}
	return fmt.Sprintf("%s; %d ranks checked", r.ranks[0].finding, len(r.ranks))
}

func (k *rank) name() string {
	if len(k.replica.ranks) == 1 {
		return k.replica.conn.Name
	}
	return fmt.Sprintf("rank %d of %s", k.index, k.replica.conn.Name)
}

// sample sends a sampling request to this one data-parallel rank of the server.
func (k *rank) sample(ctx context.Context, route string, request object) (gjson.Result, error) {
	r := k.replica
	if len(r.ranks) == 1 {
		return call(ctx, r.conn, route, request)
	}
	if r.sglang() {
		for _, field := range dialect.SGLangRankFields() {
			request[field] = k.index
		}
	}
	return call(ctx, r.conn.WithRank(k.index), route, request)
}
