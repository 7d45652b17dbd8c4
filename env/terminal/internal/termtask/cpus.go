package termtask

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// defaultCPUs is the number of cores for a task that names none. The original harnesses give such a task all cores of
// the machine. With a fixed number, a command has the same time on every machine.
const defaultCPUs = 4

// parseCPUs reads a number of cores. As in Docker, it can be a fraction from 0.01 on, and 0 sets no limit.
func parseCPUs(text string) (float64, error) {
	n, err := strconv.ParseFloat(cmp.Or(strings.TrimSpace(text), "0"), 64)
	inRange := n == 0 || n >= 0.01 && n <= 1e6
	if err != nil || !inRange {
		return 0, fmt.Errorf("cpus is %.40q, and must be a number of cores such as 2 or 0.5", text)
	}
	return n, nil
}

// cpus returns the number of cores that a compose file's service asks for, or 0.
func (s service) cpus() (float64, error) {
	text := cmp.Or(s.Deploy.Resources.Limits.CPUs, s.CPUs)
	if strings.HasPrefix(text, "${CPUS") {
		// Harbor sets this variable to environment.cpus (harbor/environments/docker/compose_env.py in 0.32.0).
		return 0, nil
	}
	expanded, err := expandVariables(map[string]string{"cpus": text})
	if err != nil {
		return 0, err
	}
	return parseCPUs(strings.TrimPrefix(expanded[0], "cpus="))
}

// cpus reads the key cpus of task.toml.
func (t *table) cpus() float64 {
	n, err := parseCPUs(fmt.Sprint(t.number("cpus", 0)))
	if err != nil {
		t.fail(fmt.Errorf("%s%w", t.prefix, err))
	}
	return n
}
