package training

import (
	"sync"

	"focus/dataset"
	"focus/internal/turn/picture"
	"focus/rollout"
)

// heldPictures keeps output.max_mib from deleting the images of rows, because a store deletes no file that a picture in
// memory reads.
type heldPictures struct {
	pictures []rollout.Picture
	// bytes is about what the rows and their images take in the folder of the run.
	bytes int64
}

// holdPictures holds the images of a finished group. A batch has only their hashes, and the trainer reads them later.
func holdPictures(store *picture.Store, samples []*dataset.Sample) (h heldPictures) {
	const bytesOfToken = 18 // its id, two masks and three numbers
	for _, p := range (dataset.Rows{Samples: samples}).Pictures() {
		h.pictures = append(h.pictures, store.Attach(p))
		h.bytes += store.Size(p.SHA256)
	}
	for _, s := range samples {
		h.bytes += int64(len(s.TokenIDs)*bytesOfToken + len(s.Messages))
	}
	return h
}

// handedOut holds the images of the batches that the trainer has got, the oldest first. A trainer does not say when it
// has read a batch. So the newest ones are held, as many as fit into half of output.max_mib, and at least two.
type handedOut struct {
	mu      sync.Mutex
	batches []heldPictures
	bytes   int64
}

func (h *handedOut) add(groups []*group, limit int64) {
	if limit <= 0 {
		return // nothing is deleted
	}
	var batch heldPictures
	for _, g := range groups {
		batch.pictures = append(batch.pictures, g.result.held.pictures...)
		batch.bytes += g.result.held.bytes
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.batches = append(h.batches, batch)
	h.bytes += batch.bytes
	for len(h.batches) > 2 && h.bytes > limit/2 {
		h.bytes -= h.batches[0].bytes
		h.batches[0] = heldPictures{} // the array must not keep the pictures alive
		h.batches = h.batches[1:]
	}
}
