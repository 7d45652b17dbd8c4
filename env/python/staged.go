package python

import (
	"cmp"
	"context"
	"fmt"
)

// StartWorkers starts the other workers of a host with [Host].Staged, and waits until they have loaded all files.
// calls is the most calls that can run at once, or 0 if that is not known. Call it before the first rollout.
//
// Workers do not start later, when calls begin to queue. An import can read a file that the user has edited
// by then, or empty a folder that other rollouts use.
func (h *Host) StartWorkers(ctx context.Context, calls int) error {
	h.loading.Lock()
	defer h.loading.Unlock()
	h.wanted = min(h.cfg.Workers, cmp.Or(calls, h.cfg.Workers))
	return h.startOthers(ctx)
}

// firstWorkers returns how many workers load the first file. A number that the user has chosen is never lowered.
func (h *Host) firstWorkers() int {
	if h.Staged && h.asked.Workers == 0 {
		return 1
	}
	return h.cfg.Workers
}

// startOthers adds workers up to the wanted number, unless the first one uses a GPU. It requires the lock h.loading.
func (h *Host) startOthers(ctx context.Context) error {
	if len(h.slots) == 0 || len(h.slots) >= h.wanted {
		return nil
	}
	onGPU, err := h.usesGPU(ctx, h.slots[0], 0)
	if err != nil {
		return err
	}
	if onGPU {
		h.wanted = 1
		if h.Notice != nil {
			_, _ = fmt.Fprintln(h.Notice, "your Python files use a GPU, so one process runs them all. For more processes, each with its own copy of the model, set python.workers")
		}
		return nil
	}
	if err := h.start(h.wanted); err != nil {
		return err
	}
	for _, s := range h.slots[1:] {
		// A worker answers only after its imports, so they count against no time limit of a rollout.
		if _, err := h.usesGPU(ctx, s, 1); err != nil {
			return fmt.Errorf("load your files in another Python process: %w\nIf they can be loaded only once, set python.workers to 1", err)
		}
	}
	return nil
}

// gpuAnswer is the answer to the frame `gpu`. Used says that the code has started CUDA.
type gpuAnswer struct{ Used bool }

// usesGPU asks a worker whether its code has started CUDA. life numbers the process of the slot that must answer, and is
// 0 if any may.
func (h *Host) usesGPU(ctx context.Context, s *slot, life int) (bool, error) {
	c, err := frame{Op: "gpu"}.call(importLimit, "the start of a worker")
	if err != nil {
		return false, err
	}
	c.home = s
	c.life = life
	var gpu gpuAnswer
	err = h.exchange(ctx, c).read(&gpu)
	return gpu.Used, err
}
