package termtask

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestWhatATaskAllowsOnTheNetwork(t *testing.T) {
	toml := func(text string) string { return harborRow(t, files{"task.toml": text}) }
	compose := func(text string) string { return terminalBenchRow(t, files{"docker-compose.yaml": text}) }
	var open networkPolicy
	only := func(hosts ...string) networkPolicy { return networkPolicy{restricted: true, hosts: hosts} }
	none := only()
	for _, c := range []struct {
		name, row              string
		setUp, agent, verifier networkPolicy
	}{
		{"no key", toml("version = '1'"), open, open, open},
		{"allow_internet", toml("environment.allow_internet = true"), open, open, open},
		{"no allow_internet", toml("environment.allow_internet = false"), none, none, none},
		{"network_mode comes first", toml("environment = {allow_internet = false, network_mode = 'public'}"), open, open, open},
		{"the verifier widens", toml("environment.network_mode = 'no-network'\nverifier.network_mode = 'public'"), none, none, open},
		{"the agent narrows", toml("agent.network_mode = 'no-network'"), open, none, open},
		{"an empty list", toml("verifier.network_mode = 'allowlist'"), open, open, none},
		{
			"lists are not merged",
			toml("environment = {network_mode = 'allowlist', allowed_hosts = ['a.test']}\n" +
				"agent = {network_mode = 'allowlist', allowed_hosts = [' *.B.test. ', '192.0.2.0/24', '2001:DB8:0::1']}"),
			only("a.test"), only("*.b.test", "192.0.2.0/24", "2001:db8::1"), only("a.test"),
		},
		{
			"a compose file comes before task.toml",
			harborRow(t, files{"task.toml": "verifier.network_mode = 'public'", "environment/docker-compose.yaml": "services: {main: {network_mode: none}}"}),
			none, none, none,
		},
		{"a bridge", compose("services: {a: {network_mode: bridge}}"), open, open, open},
		{"an internal default network", compose("{services: {a: {}}, networks: {default: {internal: true}}}"), none, none, none},
		{"an internal network", compose("{services: {a: {networks: {n: }}}, networks: {n: {internal: true}}}"), none, none, none},
		{"a second network", compose("{services: {a: {networks: [n, m]}}, networks: {n: {internal: true}, m: }}"), open, open, open},
		{"an unused internal network", compose("{services: {a: {}}, networks: {n: {internal: true}}}"), open, open, open},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := read(t, c.row).network
			assert.Equal(t, c.setUp, got.setUp, "the setup")
			assert.Equal(t, c.agent, got.agent, "the agent")
			assert.Equal(t, c.verifier, got.verifier, "the verifier")
		})
	}
}
