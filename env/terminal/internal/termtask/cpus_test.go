package termtask

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestTheCoresOfATask(t *testing.T) {
	for _, c := range []struct {
		name, environment, service string
		want                       float64
		err                        string
	}{
		{name: "none", want: 4},
		{name: "of task.toml", environment: "cpus = 1", want: 1},
		{name: "a fraction", environment: "cpus = 0.5", want: 0.5},
		{name: "no limit", environment: "cpus = 0", want: 4},
		{name: "of the service", service: "cpus: 1.5", want: 1.5},
		{name: "of its deployment", service: "deploy: {resources: {limits: {cpus: '8'}, reservations: {cpus: '1'}}}", want: 8},
		{name: "the compose file comes first", environment: "cpus = 1", service: "cpus: 2", want: 2},
		{name: "the variable of Harbor", environment: "cpus = 3", service: "cpus: '${CPUS}'", want: 3},
		{name: "another variable", service: "cpus: '${N:-6}'", want: 6},
		{name: "too few", environment: "cpus = 0.001", err: `environment.cpus is "0.001"`},
		{name: "without end", environment: "cpus = inf", err: `environment.cpus is "+Inf"`},
		{name: "no number", service: "cpus: many", err: `cpus is "many"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			task := &Task{Kind: Harbor}
			err := task.readHarbor(fstest.MapFS{
				"task.toml":                       {Data: []byte("[environment]\n" + c.environment)},
				"environment/docker-compose.yaml": {Data: []byte("services: {main: {" + c.service + "}}")},
				"tests/test.sh":                   {},
			})
			if c.err != "" {
				require.ErrorContains(t, err, c.err)
				return
			}
			require.NoError(t, err)
			s, err := (&Runner{}).Spec(t.Context(), task)
			require.NoError(t, err)
			require.Equal(t, c.want, s.CPUs)
		})
	}
}
