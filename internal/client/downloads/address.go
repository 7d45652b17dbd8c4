package downloads

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"focus/internal/text/lazyregexp"
)

// reserved has the ranges of IANA's registries of special addresses that [netip.Addr] has no method for.
var reserved = []netip.Prefix{
	netip.MustParsePrefix("0.0.0.0/8"),
	netip.MustParsePrefix("100.64.0.0/10"),    // carrier-grade NAT, and the metadata of some clouds
	netip.MustParsePrefix("168.63.129.16/32"), // the host of a virtual machine in Azure
	netip.MustParsePrefix("192.0.0.0/24"),
	netip.MustParsePrefix("192.0.2.0/24"),
	netip.MustParsePrefix("192.88.99.0/24"),
	netip.MustParsePrefix("198.18.0.0/15"),
	netip.MustParsePrefix("198.51.100.0/24"),
	netip.MustParsePrefix("203.0.113.0/24"),
	netip.MustParsePrefix("240.0.0.0/4"),
	netip.MustParsePrefix("2001::/23"), // with Teredo, which holds an IPv4 address
	netip.MustParsePrefix("2001:db8::/32"),
	netip.MustParsePrefix("2002::/16"), // 6to4, which holds one too
	netip.MustParsePrefix("3fff::/20"),
}

var (
	globalIPv6 = netip.MustParsePrefix("2000::/3")
	nat64      = netip.MustParsePrefix("64:ff9b::/96")
)

// isPublic reports whether an address is one of the internet.
func isPublic(a netip.Addr) bool {
	a = a.Unmap()
	if nat64.Contains(a) {
		// On a network with only IPv6, this is the way to the IPv4 address in the last four bytes.
		a = netip.AddrFrom4([4]byte(a.AsSlice()[12:]))
	}
	if a.Is6() && !globalIPv6.Contains(a) {
		return false
	}
	return a.IsGlobalUnicast() && !a.IsPrivate() && !slices.ContainsFunc(reserved, func(p netip.Prefix) bool { return p.Contains(a) })
}

var (
	// domainName has a dot, and its last label begins with a letter. So it is no address in a rare form, such as 127.1.
	domainName = lazyregexp.New(`^([a-z0-9_-]+\.)+[a-z][a-z0-9-]*$`)
	// privateName has the domains that only a machine or a cluster knows.
	privateName = lazyregexp.New(`\.(localhost|localdomain|local|internal|svc|arpa)$`)
)

// mayBePublic reports whether a host is a public address, or a name that can have one.
func mayBePublic(host string) bool {
	if a, err := netip.ParseAddr(host); err == nil {
		return isPublic(a)
	}
	return len(host) <= 253 && domainName.MatchString(host) && !privateName.MatchString(host)
}

// normalHost returns the one spelling of a host.
func normalHost(host string) string { return strings.TrimSuffix(strings.ToLower(host), ".") }

// Hosts is a list of names, addresses, ranges such as 8.8.8.0/24, and patterns such as *.example.org, which
// stands for all names below example.org.
type Hosts []string

// Has reports whether a host is on the list.
func (h Hosts) Has(host string) bool {
	address, _ := netip.ParseAddr(host) // for a name it is in no range
	return slices.ContainsFunc(h, func(entry string) bool {
		if prefix, err := netip.ParsePrefix(entry); err == nil {
			return prefix.Contains(address)
		}
		entry = normalHost(entry)
		return entry == host || strings.HasPrefix(entry, "*.") && strings.HasSuffix(host, entry[1:])
	})
}

// Names reports whether the list has the very name of a host, and not only a pattern for it.
func (h Hosts) Names(host string) bool {
	return slices.ContainsFunc(h, func(entry string) bool { return normalHost(entry) == host })
}

// Check returns an error for the first entry that no download can match.
func (h Hosts) Check() error {
	for _, entry := range h {
		host := normalHost(entry)
		if prefix, err := netip.ParsePrefix(entry); err == nil {
			host = prefix.Addr().String()
		} else if domain, ok := strings.CutPrefix(host, "*."); ok {
			host = "any." + domain
		}
		if !mayBePublic(host) {
			return fmt.Errorf("%q is no public host. Write a name such as example.org or *.example.com, without a scheme, port or path", entry)
		}
	}
	return nil
}
