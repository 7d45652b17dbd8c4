package weights

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/policy/internal/checkpoint"
	"focus/policy/internal/dialect"
)

// hanging is a server that never answers on one route.
type hanging struct {
	*gpu
	route string
}

func (h hanging) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path != h.route {
		return h.gpu.RoundTrip(r)
	}
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func TestAnUpdateGoesOnWithoutAReplicaThatHangsInAnyStep(t *testing.T) {
	folder := plain(t, 2)
	for sglang, routes := range map[string]string{
		"":      "/v1/models /pause /weight_checker /collective_rpc /update_weight_version /resume /v1/completions",
		"1.0.1": "/model_info /pause_generation /resume_memory_occupation /flush_cache /update_weights_from_disk /weights_checker /continue_generation /generate",
	} {
		for route := range strings.FieldsSeq(routes) {
			for place := range 2 {
				t.Run(fmt.Sprint(route, place), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						servers := []*gpu{{sglang: sglang}, {sglang: sglang}}
						u := updateOf(t, servers...)
						conn, err := dialect.NewConn("http://127.0.0.1:9", hanging{servers[place], route})
						require.NoError(t, err)
						u.Servers[place] = conn
						began := time.Now()
						require.ErrorAs(t, run(t, u, folder), new(Partial))
						require.Less(t, time.Since(began), 20*time.Second)
						require.EqualValues(t, 2, servers[1-place].weight)
						require.False(t, servers[1-place].paused)
					})
				})
			}
		}
	}
}

// slowLoader is a server that takes a minute for a load, unless it ignores it.
type slowLoader struct{ *gpu }

func (s slowLoader) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path == "/collective_rpc" && !s.ignores {
		time.Sleep(time.Minute)
	}
	return s.gpu.RoundTrip(r)
}

func TestAReplicaThatSkipsItsLoadDoesNotMakeTheOthersLate(t *testing.T) {
	for name, before := range map[string]func(*testing.T, *Update){
		"the last load was slow too": func(t *testing.T, u *Update) { require.NoError(t, run(t, *u, plain(t, 2))) },
		"the checkpoint is large":    func(_ *testing.T, u *Update) { u.Checkpoint.Bytes = 14 << 30 },
		"the first load is slow":     func(*testing.T, *Update) {},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				root := plain(t, 1)
				servers := []*gpu{{root: root}, {root: root}}
				u := updateOf(t, servers...)
				var err error
				for i, g := range servers {
					u.Servers[i], err = dialect.NewConn(u.Servers[i].Name, slowLoader{g})
					require.NoError(t, err)
				}
				u.Checkpoint, err = checkpoint.Open(plain(t, 3))
				require.NoError(t, err)
				before(t, &u)
				servers[0].ignores = true
				err = u.Run(t.Context())
				require.ErrorAs(t, err, new(Partial))
				require.ErrorContains(t, err, "have not arrived")
				require.True(t, servers[0].paused)
				require.False(t, servers[1].paused)
				require.EqualValues(t, 3, servers[1].weight)
			})
		})
	}
}

// The checksums of split tensors match no file, so only a peer shows that the step has changed them.
func TestAReplicaThatOnlyItsPeerCanExposeDoesNotPushItOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		servers := []*gpu{{split: 2, ignores: true}, {split: 2}}
		u := updateOf(t, servers...)
		var err error
		u.Servers[1], err = dialect.NewConn(u.Servers[1].Name, slowLoader{servers[1]})
		require.NoError(t, err)
		require.ErrorContains(t, run(t, u, plain(t, 3)), "had the same weights, and now differ")
		require.True(t, servers[0].paused)
		require.NotEqual(t, "v2", servers[0].label)
	})
}

func TestAHungLoadIsGivenUpOnAlsoIfNoOtherLoadIsProven(t *testing.T) {
	for limit, want := range map[time.Duration]time.Duration{0: timeLimit - timeToFinish, 2 * time.Minute: time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			servers := []*gpu{{split: 2}, {split: 2}}
			u := updateOf(t, servers...)
			u.TimeLimit = limit
			var err error
			u.Servers[1], err = dialect.NewConn(u.Servers[1].Name, hanging{servers[1], "/collective_rpc"})
			require.NoError(t, err)
			began := time.Now()
			require.ErrorAs(t, run(t, u, plain(t, 1)), new(Partial))
			require.Equal(t, want, time.Since(began))
			require.Equal(t, "v2", servers[0].label)
			require.False(t, servers[0].paused)
		})
	}
}

func TestAReplicaThatSendsNoLogprobsAfterATrainersUpdateHasFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stuck := &gpu{}
		u := updateOf(t, stuck, &gpu{})
		conn, err := dialect.NewConn("http://127.0.0.1:9", hanging{stuck, "/v1/completions"})
		require.NoError(t, err)
		u.Servers[0] = conn
		var failed []string
		u.OnFailed = func(address string, _ error) { failed = append(failed, address) }
		require.NoError(t, u.CheckSent(t.Context()))
		require.Equal(t, []string{conn.Name}, failed)

		u.Servers = u.Servers[:1]
		require.NoError(t, u.CheckSent(t.Context()))
		require.Len(t, failed, 1, "if all are silent, the trainer may resume them later")
	})
}
