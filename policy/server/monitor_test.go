package server

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// monitorOf returns a monitor that uses the parts of an observer, for a policy that is no teacher.
func monitorOf(ob *observer) *monitor {
	return &monitor{
		fleet: ob.fleet, served: ob.served, sender: ob.sender, pauser: ob.sender.pauser, prober: ob.prober, observer: ob,
		teacher: new(teacher), background: ob.background,
	}
}

func TestMonitorEjectsAndReadmitsOnlyWhatItWatches(t *testing.T) {
	onFarm(t, func(t *testing.T, machines *farm, f *fleet) {
		m := monitorOf(observerOf(t, f))
		a, b := f.all()[0], f.all()[1]
		m.startWatch(a)
		m.startWatch(b)
		m.stopWatch(b)

		machines.with("a b", func(m *machine) { m.cut = true })
		time.Sleep(2 * healthEvery)
		require.Equal(t, "down up", statesOf(f))

		machines.with("a b", func(m *machine) { m.cut = false })
		time.Sleep(2 * healthEvery)
		require.Equal(t, "up up", statesOf(f))
	})
}

func TestMonitorDoesNotWatchAReplicaThatLeftWhileItRejoined(t *testing.T) {
	onFarm(t, func(t *testing.T, machines *farm, f *fleet) {
		m := monitorOf(observerOf(t, f))
		all := f.all()
		f.eject(all[0], refusedDial())
		machines.before = func(*machine, string) { f.change(func(l *ledger) { l.list(all[1:]) }) }

		m.rejoin(t.Context())
		require.Equal(t, "left up", statesOf(f))
		requireUnwatched(t, machines, "a")
	})
}
