package termtask

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"strings"
)

// harborNetwork has the keys about the network of the section environment, agent or verifier.
type harborNetwork struct {
	NetworkMode string   `toml:"network_mode"`
	Hosts       []string `toml:"allowed_hosts"`
}

// policy returns what a section allows, or baseline if it names no mode.
func (n harborNetwork) policy(baseline networkPolicy) (networkPolicy, error) {
	if n.NetworkMode != "allowlist" && len(n.Hosts) > 0 {
		return networkPolicy{}, errors.New(`allowed_hosts needs network_mode = "allowlist"`)
	}
	switch n.NetworkMode {
	case "":
		return baseline, nil
	case "public":
		return networkPolicy{}, nil
	case "no-network", "allowlist":
		hosts, err := normalizeHosts(n.Hosts)
		return networkPolicy{restricted: true, hosts: hosts}, err
	}
	return networkPolicy{}, fmt.Errorf("network_mode is %q, and must be public, no-network or allowlist", n.NetworkMode)
}

var hostPattern = regexp.MustCompile(`^(\*\.)?([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.|$))+$`)

// normalizeHosts follows _validate_allowed_host_names in harbor/models/task/config.py.
func normalizeHosts(hosts []string) (normal []string, err error) {
	for _, written := range hosts {
		host := strings.TrimRight(strings.ToLower(strings.TrimSpace(written)), ".")
		if address, err := netip.ParseAddr(host); err == nil {
			host = address.String()
		} else if prefix, err := netip.ParsePrefix(host); err == nil {
			host = prefix.String()
		} else if !hostPattern.MatchString(host) {
			return nil, fmt.Errorf("allowed_hosts has %q, which is no host name, *.name, IP address or CIDR range", written)
		}
		normal = append(normal, host)
	}
	return normal, nil
}

// readHarborNetwork follows resolve_trial_network_plan in harbor/trial/network_policy.py. The section environment
// is the baseline, which the sections agent and verifier can narrow or widen.
func (t *Task) readHarborNetwork(c harborConfig) (err error) {
	e := c.Environment
	// The older key allow_internet counts only in the absence of network_mode.
	t.network.setUp, err = e.policy(networkPolicy{restricted: e.Internet != nil && !*e.Internet})
	if err != nil {
		return fmt.Errorf("environment.%w", err)
	}
	t.network.agent, err = c.Agent.policy(t.network.setUp)
	if err != nil {
		return fmt.Errorf("agent.%w", err)
	}
	t.network.verifier, err = c.Verifier.policy(t.network.setUp)
	if err != nil {
		return fmt.Errorf("verifier.%w", err)
	}
	return nil
}
