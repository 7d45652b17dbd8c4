package job

import (
	"context"
	"sync"

	"focus/cmd/internal/job/order"
	"focus/rollout"
)

// downloadsAtOnce is the number of tasks of a source whose images are downloaded at the same time.
const downloadsAtOnce = 8

// pictureDownloads is the state with which a source downloads the images of its tasks.
type pictureDownloads struct {
	// end cancels all downloads of the source. Until detach is called, the end of the context that opened the job
	// cancels them too.
	end    context.CancelFunc
	detach func() bool
	// ahead has the next tasks, whose images are downloaded already. Only the feed of the engine uses this field.
	ahead []prefetchedTask
}

// begin returns the context with which the dataset is opened. The dataset downloads images with that context while the
// job runs, so the context must be able to outlive ctx.
func (d *pictureDownloads) begin(ctx context.Context) context.Context {
	lasting, end := context.WithCancel(context.WithoutCancel(ctx))
	d.end = end
	d.detach = context.AfterFunc(ctx, end)
	return lasting
}

// prefetchedTask is a task that was read, with its images, before its turn came.
type prefetchedTask struct {
	pick order.Pick
	task rollout.Task
	err  error
}

// read returns the task that the order of tasks has picked. A source that downloads images reads its next tasks at the
// same time, because each download mostly waits for the network.
func (f *feed) read(ctx context.Context, p order.Pick) (rollout.Task, error) {
	s := f.sources[p.Source]
	if !s.Plan.Config.Tasks.DownloadPictures {
		return s.task(p.Row, p.Epoch)
	}
	for i, d := range s.downloads.ahead {
		if d.pick == p {
			s.downloads.ahead = s.downloads.ahead[i+1:]
			return d.task, d.err
		}
	}
	defer context.AfterFunc(ctx, s.downloads.end)()
	picks := f.schedule.Order().From(p, downloadsAtOnce)
	all := make([]prefetchedTask, len(picks))
	var group sync.WaitGroup
	for i, pick := range picks {
		group.Go(func() {
			t, err := s.task(pick.Row, pick.Epoch)
			all[i] = prefetchedTask{pick, t, err}
		})
	}
	group.Wait()
	s.downloads.ahead = all[1:]
	return all[0].task, all[0].err
}
