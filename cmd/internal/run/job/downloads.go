package job

import (
	"context"
	"sync"

	"focus/cmd/internal/run/order"
	"focus/rollout"
)

// downloadsAtOnce is how many tasks of a source fetch their pictures together.
const downloadsAtOnce = 8

// pictureDownloads has what a source needs to fetch the pictures of its tasks.
type pictureDownloads struct {
	// end cancels them for good. After detach, the context that has opened the job no longer does.
	end    context.CancelFunc
	detach func() bool
	// ahead are the next tasks. Only the feed uses them.
	ahead []downloaded
}

// begin returns the context with which the tasks are opened. They download with it while the job runs, which is
// after ctx has ended.
func (d *pictureDownloads) begin(ctx context.Context) context.Context {
	lasting, end := context.WithCancel(context.WithoutCancel(ctx))
	d.end = end
	d.detach = context.AfterFunc(ctx, end)
	return lasting
}

// downloaded is a task that was read before its turn.
type downloaded struct {
	pick order.Pick
	task rollout.Task
	err  error
}

// read returns the task of a pick. A source that downloads pictures reads its next tasks at the same time,
// because each of them mostly waits.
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
	all := make([]downloaded, len(picks))
	var group sync.WaitGroup
	for i, pick := range picks {
		group.Go(func() {
			t, err := s.task(pick.Row, pick.Epoch)
			all[i] = downloaded{pick, t, err}
		})
	}
	group.Wait()
	s.downloads.ahead = all[1:]
	return all[0].task, all[0].err
}
