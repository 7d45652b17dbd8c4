package termtask

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"focus/internal/text/lazyregexp"
)

// network reads what a section of task.toml allows on the network. It returns baseline if the section names no mode.
func (t *table) network(baseline networkPolicy) networkPolicy {
	mode := t.text("network_mode")
	hosts, err := normalizeHosts(listOf[string](t, "allowed_hosts", "a list of texts"))
	if mode != "allowlist" && len(hosts) > 0 {
		err = errors.New(`allowed_hosts needs network_mode = "allowlist"`)
	}
	if err != nil {
		t.fail(fmt.Errorf("%s%w", t.prefix, err))
	}
	switch mode {
	case "":
		return baseline
	case "public":
		return networkPolicy{}
	case "no-network", "allowlist":
	default:
		t.bad("network_mode", mode, "public, no-network or allowlist")
	}
	return networkPolicy{restricted: true, hosts: hosts}
}

var hostPattern = lazyregexp.New(`^(\*\.)?([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.|$))+$`)

// normalizeHosts checks and normalises the entries of allowed_hosts, as _validate_allowed_host_names in
// harbor/models/task/config.py does.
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
