package initproc

import (
	"encoding/binary"
	"net/netip"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
)

// Python raises a ConnectionError only for the first, and the tests of a row can ask for that class.
func TestAConnectionFailsAsInANamespace(t *testing.T) {
	for _, c := range []struct {
		ip   string
		want error
	}{
		{"127.1.2.3", syscall.ECONNREFUSED},
		{"0.0.0.0", syscall.ECONNREFUSED},
		{"::1", syscall.ECONNREFUSED},
		{"192.0.2.1", syscall.ENETUNREACH},
		{"2001:db8::1", syscall.ENETUNREACH},
	} {
		t.Run(c.ip, func(t *testing.T) {
			ip := netip.MustParseAddr(c.ip)
			address := append(binary.NativeEndian.AppendUint16(nil, syscall.AF_INET), 0, 80)
			if ip.Is6() {
				address = append(binary.NativeEndian.AppendUint16(nil, syscall.AF_INET6), 0, 80, 0, 0, 0, 0)
			}
			assert.Equal(t, c.want, whyNoAnswer(append(address, ip.AsSlice()...)))
		})
	}
}
