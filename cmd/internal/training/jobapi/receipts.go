package jobapi

import (
	"context"
	"net/http"
	"slices"
	"sync"

	"focus/cmd/internal/training"
)

// maxReceipts is how many of the newest requests for a batch can be given back.
const maxReceipts = 1024

// receipt lets a client give back a batch that it did not get. Only the client knows that, because a write
// to its connection can succeed after it has stopped reading.
type receipt struct {
	id string
	// wanted ends when the batch is given back.
	wanted context.Context
	cancel context.CancelFunc

	// filling is held while the batch is being filled, and guards lost, which is [training.Batch].Lost.
	filling sync.Mutex
	lost    func()
}

type receipts struct {
	mu     sync.Mutex
	newest []*receipt
}

// of returns the receipt with the id of a request. The request that gives a batch back may arrive first.
func (rs *receipts) of(request *http.Request) *receipt {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	id := request.URL.Query().Get("id")
	if i := slices.IndexFunc(rs.newest, func(r *receipt) bool { return r.id == id }); i >= 0 && id != "" {
		return rs.newest[i]
	}
	r := &receipt{id: id, lost: func() {}}
	r.wanted, r.cancel = context.WithCancel(context.Background())
	rs.newest = append(rs.newest[max(0, len(rs.newest)+1-maxReceipts):], r)
	return r
}

// fill calls take for a batch, unless the client has given it back already.
func (r *receipt) fill(ctx context.Context, take func(context.Context) (*training.Batch, error)) (*training.Batch, error) {
	r.filling.Lock()
	defer r.filling.Unlock()
	if err := r.wanted.Err(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(r.wanted, cancel)
	defer stop()
	batch, err := take(ctx)
	if err == nil {
		r.lost = batch.Lost
	}
	return batch, err
}

// giveBack returns when the state of the job has the tasks of the batch as not delivered.
func (r *receipt) giveBack() {
	// A request that still waits ends first. If it has got its batch in the same moment, that is given back too.
	r.cancel()
	r.filling.Lock()
	defer r.filling.Unlock()
	r.lost()
}
