package method

import (
	"context"
	"encoding/json"
	"slices"
	"sync"

	"focus/internal/fault/blame"
)

// batcher joins the nodes of all rollouts into batches for a value model. It waits for no timer: a batch has the nodes
// that arrived while the earlier calls ran.
type batcher struct {
	// size is the most nodes in a batch, and most is the most calls of the value model that run at once.
	size, most int
	call       func([]json.RawMessage) ([]*float64, error)
	// onSplit is told of a batch that has failed, although each of its nodes works alone.
	onSplit func(nodes int, err error)
	owned   sync.WaitGroup

	mu      sync.Mutex
	waiting []*wantedValue
	running int
}

// wantedValue is a node that waits for the value model. Its value and err are set when done is closed.
type wantedValue struct {
	node  json.RawMessage
	value *float64
	err   error
	done  chan struct{}
}

// ask returns the values of some nodes. With an error, it returns the values of the nodes before the one that has
// failed.
func (b *batcher) ask(ctx context.Context, nodes []json.RawMessage) (values []*float64, _ error) {
	own := b.add(nodes)
	for _, w := range own {
		var err error
		select {
		case <-w.done:
			err = w.err
		case <-ctx.Done():
			err = ctx.Err()
		}
		if err != nil {
			b.remove(own)
			return values, err
		}
		values = append(values, w.value)
	}
	return values, nil
}

func (b *batcher) add(nodes []json.RawMessage) (own []*wantedValue) {
	for _, node := range nodes {
		own = append(own, &wantedValue{node: node, done: make(chan struct{})})
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waiting = append(b.waiting, own...)
	for left := len(own); left > 0 && b.running < b.most; left -= b.size {
		b.running++
		b.owned.Go(func() {
			for batch := b.take(); len(batch) > 0; batch = b.take() {
				b.answer(batch)
			}
		})
	}
	return own
}

func (b *batcher) remove(own []*wantedValue) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waiting = slices.DeleteFunc(b.waiting, func(w *wantedValue) bool { return slices.Contains(own, w) })
}

// take removes the next batch from the queue and returns it. If the batch is empty, the calling goroutine must end.
func (b *batcher) take() []*wantedValue {
	b.mu.Lock()
	defer b.mu.Unlock()
	batch := slices.Clone(b.waiting[:min(b.size, len(b.waiting))])
	b.waiting = slices.Delete(b.waiting, 0, len(batch))
	if len(batch) == 0 {
		b.running--
	}
	return batch
}

func (b *batcher) answer(batch []*wantedValue) {
	nodes := make([]json.RawMessage, len(batch))
	for i, w := range batch {
		nodes[i] = w.node
	}
	values, err := b.call(nodes)
	// Try each node alone, because one odd reply must not fail the rollouts that happen to share its batch. That is
	// useless if a service is down, which fails them all.
	if err != nil && len(batch) > 1 && !slices.Contains([]blame.Verdict{blame.Outage, blame.Gone, blame.Job}, blame.Of(err)) {
		for i := range batch {
			b.answer(batch[i : i+1])
		}
		if !slices.ContainsFunc(batch, func(w *wantedValue) bool { return w.err != nil }) {
			b.onSplit(len(batch), err)
		}
		return
	}
	for i, w := range batch {
		w.err = err
		if err == nil {
			w.value = values[i]
		}
		close(w.done)
	}
}
