package truth

import (
	"fmt"
	"syscall"
)

// maxKills is how often a script kills the job, so that a training ends.
const maxKills = 3

// drawFaults draws the faults of the next step. Most wait for some requests, and so hit a batch, a probe or an
// update. One replica never suffers, so the training can always go on.
func (tr *training) drawFaults() {
	for _, r := range tr.replicas {
		r.pendingFault.Store(nil)
		if r.unreachable.Load() && tr.rng.IntN(2) == 0 {
			tr.t.Logf("%s is back", r.URL)
			r.unreachable.Store(false)
		}
		if r == tr.stable {
			continue
		}
		fault := oneOf(tr.rng, "", "", "restart", "restart", "cut", "restart and cut")
		if fault == "" {
			continue
		}
		happen := func() {
			tr.t.Logf("%s: %s", r.URL, fault)
			tr.faults.Add(1)
			if fault != "restart" {
				r.unreachable.Store(true)
			}
			if fault != "cut" {
				r.restart()
			}
		}
		if n := oneOf(tr.rng, 0, 0, 1+tr.rng.IntN(12), 1+tr.rng.IntN(60)); n > 0 {
			r.after(n, happen)
		} else {
			happen()
		}
	}
	tr.drawProcessFaults()
}

func (tr *training) drawProcessFaults() {
	job, n := tr.job, 1+tr.rng.IntN(oneOf(tr.rng, 10, 60))
	switch draw := tr.rng.IntN(10); {
	case draw < 3 && tr.kills < maxKills:
		tr.kills++
		tr.stable.after(n, func() { tr.kill(job) })
	case draw == 3 && len(tr.workers) > 0:
		i, signal := tr.rng.IntN(len(tr.workers)), oneOf(tr.rng, syscall.SIGTERM, syscall.SIGTERM, syscall.SIGKILL)
		leaving := tr.workers[i]
		tr.workers[i] = tr.startWorker()
		tr.stable.after(n, func() {
			tr.t.Logf("a worker gets %v", signal)
			_ = leaving.Process.Signal(signal) // it may have ended with its job
		})
	}
}

func (tr *training) kill(job *program) {
	tr.t.Log("the job is killed")
	tr.killed.Store(job)
	job.kill()
}

// startJob starts the job with its workers, after it has ended the workers of the last one.
func (tr *training) startJob(args ...string) {
	for _, worker := range tr.started {
		worker.kill()
	}
	tr.workers, tr.started = nil, nil
	if tr.Workers > 0 {
		args = append(args, "--listen=127.0.0.1:0")
	}
	tr.job = start(tr.ctx, tr.t, tr.dir, tr.onHost, append(args, "job.yaml", "--out=run")...)
	tr.all = append(tr.all, tr.job)
	for range tr.Workers {
		tr.workers = append(tr.workers, tr.startWorker())
	}
}

// startWorker gives the nth worker of each job the same folder, so that it finds the replies of an earlier one.
func (tr *training) startWorker() *program {
	name := fmt.Sprint("worker-", len(tr.started))
	tr.started = append(tr.started, start(tr.ctx, tr.t, tr.dir, tr.onHost, "work", tr.job.address("nats"), "--name="+name, "--dir="+name))
	tr.all = append(tr.all, tr.started[len(tr.started)-1])
	return tr.started[len(tr.started)-1]
}
