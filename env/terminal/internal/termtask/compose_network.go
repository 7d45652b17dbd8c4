package termtask

import (
	"fmt"
	"maps"
	"slices"

	"go.yaml.in/yaml/v3"
)

// composeNetworks is the section networks of a compose file.
type composeNetworks map[string]struct{ Internal bool }

// networkNames are the networks of a compose file's service, as a list or as the keys of an object.
type networkNames []string

func (names *networkNames) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind != yaml.MappingNode {
		return n.Decode((*[]string)(names))
	}
	var byName map[string]any
	err := n.Decode(&byName)
	*names = slices.Sorted(maps.Keys(byName))
	return err
}

// isOffline reports whether Docker would give a service no access to outside networks.
func (s service) isOffline(networks composeNetworks) bool {
	if s.NetworkMode != "" {
		return s.NetworkMode == "none"
	}
	if len(s.Networks) == 0 {
		return networks["default"].Internal
	}
	return !slices.ContainsFunc(s.Networks, func(name string) bool { return !networks[name].Internal })
}

func (t *Task) readServiceNetwork(s service, networks composeNetworks) error {
	if !slices.Contains([]string{"", "none", "bridge"}, s.NetworkMode) {
		return unsupported(fmt.Sprintf("the network_mode %q", s.NetworkMode))
	}
	if s.isOffline(networks) {
		// The compose file keeps the container offline in all phases, and no key of task.toml can give it a network.
		t.network.setUp = networkPolicy{restricted: true}
		t.network.agent = t.network.setUp
		t.network.verifier = t.network.setUp
	}
	return nil
}
