package server

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/fault/notice"
)

func TestMembershipStartsWithoutAServerThatIsNotReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		machines := newFarm(t, build{labels: true}, "a b c")
		machines.with("b", func(m *machine) { m.cut = true })
		f := fleetOf(nil)
		pb := proberOf(t, f)
		ob := &observer{fleet: f, served: f.served, sender: pb.sender, prober: pb, background: backgroundOf(t)}
		m := &membership{
			network: network{transport: machines}, fleet: f, prober: pb, monitor: monitorOf(ob), teacher: new(teacher),
			background: ob.background, startWarnings: new(notice.Channel),
		}
		require.ErrorContains(t, m.setURLs(nil), "empty")
		require.NoError(t, m.setURLs([]string{"http://a", "http://b"}))
		require.NoError(t, m.probeAll(t.Context()))
		require.Equal(t, "up down", statesOf(f))
		require.Contains(t, m.startWarnings.Texts()[0], "http://b")

		require.NoError(t, m.setURLs([]string{"http://b", "http://c"}))
		require.Equal(t, "left down joining", statesOf(f))
		machines.with("b", func(m *machine) { m.cut = false })
		time.Sleep(2 * healthEvery)
		require.Equal(t, "left up up", statesOf(f))
		requireUnwatched(t, machines, "a")
	})
}
