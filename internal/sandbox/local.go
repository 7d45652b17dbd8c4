package sandbox

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"focus/internal/sandbox/internal/initproc"
)

// maxDirectNames bounds no_proxy, because a variable that is too long lets no command start.
const maxDirectNames = 100

// hostsFile has the addresses of /etc/hosts, by name.
type hostsFile map[string]netip.Addr

func parseHostsFile(text string) hostsFile {
	hosts := hostsFile{}
	for line := range strings.Lines(strings.ToLower(text)) {
		line, _, _ = strings.Cut(line, "#")
		words := strings.Fields(line)
		if len(words) < 2 {
			continue
		}
		address, err := netip.ParseAddr(words[0])
		if err != nil {
			continue
		}
		for _, name := range words[1:] {
			if !hosts[name].Is4() {
				hosts[name] = address
			}
		}
	}
	return hosts
}

// names returns the names for no_proxy. It has none with a dot, because programs take an entry such as
// example.com for all names below it too. The proxy leads those back into the sandbox.
func (h hostsFile) names() []string {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(h)), func(name string) bool { return name == "localhost" || len(name) > 63 || !plainName.MatchString(name) })
	return names[:min(len(names), maxDirectNames)]
}

var plainName = regexp.MustCompile(`^[a-z0-9_-]+$`)

// localNames knows which hosts are a sandbox itself, and connects to them.
type localNames struct {
	box *Box
	// remote is [LinkSpec].Remote.
	remote []string
}

// read returns the present /etc/hosts, without the names that are, or are above, a remote host.
func (n localNames) read(ctx context.Context) hostsFile {
	text, _ := n.box.Get(ctx, "/etc/hosts", 1<<16) // without the file there are no names
	hosts := parseHostsFile(string(text))
	maps.DeleteFunc(hosts, func(name string, _ netip.Addr) bool {
		return slices.ContainsFunc(n.remote, func(host string) bool { return strings.HasSuffix("."+host, "."+name) })
	})
	return hosts
}

// resolve returns the address of a host, and whether it is the sandbox itself.
func (n localNames) resolve(host string) (address netip.Addr, local bool) {
	host = strings.TrimSuffix(strings.ToLower(host), ".")
	address, err := netip.ParseAddr(host)
	switch {
	case err == nil:
	case strings.HasSuffix("."+host, ".localhost"):
		address = netip.IPv6Loopback()
	default:
		address = n.read(context.Background())[host]
	}
	return address, address.IsLoopback() || address.IsUnspecified()
}

func (n localNames) has(host string) bool {
	_, local := n.resolve(host)
	return local
}

// dial connects to a port of the sandbox through its init process. It uses IPv4, which all sandboxes have.
func (n localNames) dial(ctx context.Context, _, address string) (net.Conn, error) {
	host, portText, errSplit := net.SplitHostPort(address)
	port, errPort := strconv.ParseUint(portText, 10, 16)
	ip, local := n.resolve(host)
	if errSplit != nil || errPort != nil || !local {
		return nil, errors.New("it is no address of the sandbox")
	}
	to := initproc.Address{IP: [4]byte{127, 0, 0, 1}, Port: int(port)}
	if ip.Is4() && ip.IsLoopback() {
		to.IP = ip.As4()
	}
	var id int
	if _, err := n.box.call(ctx, initproc.OpConnect, to, nil, &id); err != nil {
		return nil, err
	}
	l := &listener{box: n.box, slots: make(chan struct{}, 1)}
	l.slots <- struct{}{}
	return l.relay(id), nil
}
