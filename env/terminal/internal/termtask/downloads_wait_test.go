package termtask

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/client/downloads"
	"focus/internal/fault/blame"
	"focus/internal/sandbox"
)

func trafficWith(p phase, failures ...downloads.Failure) *traffic {
	return &traffic{phases: []phaseReport{{p, downloads.Report{Failures: failures}}}}
}

func TestOnlyAFullScoreStandsAfterAFailedDownload(t *testing.T) {
	r := &Runner{Host: &sandbox.Host{}}
	task := taskOf(t, object{"test": "true"})
	failed := trafficWith(verifierPhase, downloads.Failure{Cause: downloads.Storage})
	for score, want := range map[float64]blame.Verdict{0: blame.Outage, 0.5: blame.Outage, 0.99: blame.Outage, 1: ""} {
		_, err := r.judgeDownloads(t.Context(), task, &sandbox.Box{}, func(tr *traffic) (report, error) {
			*tr = *failed
			return report{Score: score}, nil
		})
		require.Equal(t, want, blame.Of(err), "score %g", score)
	}
}

func TestATaskWaitsForASiteAndNotForAFile(t *testing.T) {
	denied := downloads.Failure{Host: "a", Cause: downloads.Denied}
	down := downloads.Failure{Host: "b", Cause: downloads.Unreachable}
	require.NoError(t, trafficWith(setUpPhase).outageOfTask(needs{}))
	require.Equal(t, blame.Outage, blame.Of(trafficWith(setUpPhase, denied).outageOfTask(needs{})))
	err := trafficWith(setUpPhase, denied, down).outageOfTask(needs{})
	require.Equal(t, blame.Gone, blame.Of(err))
	require.ErrorContains(t, err, "the setup has failed: b:")
}

func TestASiteThatNeverAnsweredIsAwaitedOnceAndStopsNoJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 5 * time.Minute
		ctx := blame.WithOutageWait(t.Context(), &blame.OutageWait{Limit: limit})
		r := &Runner{}
		await := func(f downloads.Failure, downFor time.Duration) (time.Duration, error) {
			began := time.Now()
			f.Cause = downloads.Unreachable
			err := r.awaitSites(ctx, func() error {
				if time.Since(began) >= downFor {
					return nil
				}
				return trafficWith(setUpPhase, f).outageOfTask(needs{})
			})
			return time.Since(began), err
		}
		unknown := downloads.Failure{Host: "old"}
		_, err := await(unknown, time.Minute)
		require.NoError(t, err)

		waited, err := await(unknown, time.Hour)
		require.GreaterOrEqual(t, waited, limit)
		require.Equal(t, blame.Outage, blame.Of(err))
		require.False(t, errors.Is(err, blame.ErrStillGone), "that would stop the job")

		waited, err = await(unknown, time.Hour)
		require.Zero(t, waited)
		require.Equal(t, blame.Outage, blame.Of(err))

		_, err = await(downloads.Failure{Host: "known", KnownSite: true}, time.Hour)
		require.ErrorIs(t, err, blame.ErrStillGone)
	})
}

func TestNoAddressThatOnlyTheModelChoseIsAwaited(t *testing.T) {
	web := startSites(t)
	r := runnerWith(t, sandbox.Config{Downloads: sandbox.DownloadsAll, Hosts: []string{"*.example.test", "listed.example.test"}})
	task := taskOf(t, object{"test": runsCode, "solution": solves})
	_, err := tryVerify(t, r, task, "curl https://own.example.test")
	require.NoError(t, err)
	for _, c := range []struct {
		name, command string
		allDown       bool
		want          blame.Verdict
	}{
		{"a site of the task", "curl https://a.example.test/new", true, blame.Gone},
		{"the same, while the tests run", "echo curl https://a.example.test/new >code", true, blame.Gone},
		{"a site of the job", "curl http://listed.example.test/new", true, blame.Gone},
		{"one path of the task's site", "curl https://a.example.test/busy", false, blame.Outage},
		{"one path of the job's site", "curl https://listed.example.test/busy", false, blame.Outage},
		{"a site that only the model has used", "curl https://own.example.test/new", true, blame.Outage},
		{"a new site", "curl https://new.example.test", true, blame.Outage},
	} {
		t.Run(c.name, func(t *testing.T) {
			web.SetDown(c.allDown)
			_, err := tryVerify(t, r, task, c.command)
			require.Equal(t, c.want, blame.Of(err), err)
		})
	}
}
