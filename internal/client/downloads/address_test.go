package downloads

import (
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The addresses are from IANA's registries of special addresses. Nothing connects to them.
func TestOnlyPublicAddressesAreDialled(t *testing.T) {
	for _, c := range []struct {
		name, addresses string
		public          bool
	}{
		{"IPv4", "1.1.1.1 9.255.255.255 11.0.0.0 100.63.255.255 100.128.0.0 172.15.255.255 172.32.0.0 223.255.255.255", true},
		{"IPv6", "2606:4700::1111 2a04:4e42::223 2001:4860::1", true},
		{"public IPv4 within IPv6", "::ffff:1.1.1.1 64:ff9b::101:101", true},
		{"loopback", "127.0.0.1 127.255.255.254 ::1", false},
		{"private", "10.0.0.1 172.16.0.0 172.31.255.255 192.168.1.1 fc00::1 fd00:ec2::254 fec0::1", false},
		{"link-local", "169.254.169.254 fe80::1 fe80::1%eth0", false},
		{"carrier-grade NAT", "100.64.0.0 100.100.100.200 100.127.255.255", false},
		{"unspecified", "0.0.0.0 0.1.2.3 ::", false},
		{"multicast and broadcast", "224.0.0.1 239.255.255.250 255.255.255.255 ff02::1 ff0e::1", false},
		{"reserved", "240.0.0.1 192.0.0.192 192.88.99.1 198.18.0.1 198.19.255.255 168.63.129.16 100::1", false},
		{"for documents", "192.0.2.1 198.51.100.1 203.0.113.1 2001:db8::1 3fff::1", false},
		{"private IPv4 within IPv6", "::ffff:127.0.0.1 ::ffff:10.0.0.1 ::10.0.0.1 64:ff9b::a9fe:a9fe 64:ff9b:1::101:101 2002:7f00:1:: 2001::1", false},
		{"with a zone", "2606:4700::1111%eth0", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			for address := range strings.FieldsSeq(c.addresses) {
				assert.Equal(t, c.public, isPublic(netip.MustParseAddr(address)), address)
				assert.Equal(t, c.public, mayBePublic(address), address)
				assert.Equal(t, c.public, checkDial("tcp", net.JoinHostPort(address, "80"), nil) == nil, address)
			}
		})
	}
}

func TestNamesThatCannotBePublic(t *testing.T) {
	for name := range strings.FieldsSeq("example.org a.b-c.example.test xn--bcher-kva.xn--p1ai 1password.com local.example.org") {
		assert.True(t, mayBePublic(name), name)
	}
	const private = "localhost a.localhost metadata db.internal printer.local a.b.svc 2130706433 127.1 0x7f.0x1 0177.0.0.1 a..org"
	for _, name := range append(strings.Fields(private), "", "a b.org", strings.Repeat("a.", 200)+"org") {
		assert.False(t, mayBePublic(name), name)
	}
}

func TestHosts(t *testing.T) {
	hosts := Hosts{"Example.org.", "*.example.com", "8.8.8.0/24", "1.1.1.1"}
	require.NoError(t, hosts.Check())
	for host := range strings.FieldsSeq("example.org deb.example.com a.b.example.com 8.8.8.8 1.1.1.1") {
		assert.True(t, hosts.Has(host), host)
	}
	for host := range strings.FieldsSeq("a.example.org example.org.example.test example.com notexample.com 8.8.9.8") {
		assert.False(t, hosts.Has(host), host)
	}
	for _, entry := range []string{"", "*", "https://example.org", "example.org/simple", "example.org:443", "a.*.org", "localhost", "10.0.0.0/8"} {
		assert.ErrorContains(t, Hosts{entry}.Check(), "is no public host", entry)
	}
}
