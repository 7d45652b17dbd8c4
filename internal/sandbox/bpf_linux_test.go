package sandbox

import (
	"bytes"
	"encoding/binary"
	"testing"

	"github.com/elastic/go-seccomp-bpf/arch"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// decide runs a seccomp program in the virtual machine of x/net, which reads words as big-endian.
func decide(t *testing.T, program []byte, architecture, number uint32, args [6]uint64) action {
	raw := make([]bpf.RawInstruction, len(program)/8)
	require.NoError(t, binary.Read(bytes.NewReader(program), binary.NativeEndian, raw))
	instructions, _ := bpf.Disassemble(raw)
	machine, err := bpf.NewVM(instructions)
	require.NoError(t, err)
	words := []uint32{number, architecture, 0, 0}
	for _, arg := range args {
		words = append(words, uint32(arg), uint32(arg>>32))
	}
	data, err := binary.Append(nil, binary.BigEndian, words)
	require.NoError(t, err)
	result, err := machine.Run(data)
	require.NoError(t, err)
	return action(result)
}

func TestTheFilterOfNamespaces(t *testing.T) {
	program, err := seccompFilter()
	require.NoError(t, err)
	known, err := arch.GetInfo("")
	require.NoError(t, err)
	refused := fail(unix.ENOSYS)
	for _, c := range []struct {
		name   string
		number uint32
		args   [6]uint64
		want   action
	}{
		{"read", unix.SYS_READ, [6]uint64{}, allow},
		{"read of x32", unix.SYS_READ | 1<<30, [6]uint64{}, refused},
		{"mount", unix.SYS_MOUNT, [6]uint64{}, refused},
		{"a fork", unix.SYS_CLONE, [6]uint64{uint64(unix.SIGCHLD)}, allow},
		{"a new namespace", unix.SYS_CLONE, [6]uint64{unix.CLONE_NEWUSER}, refused},
		{"its own limit", unix.SYS_PRLIMIT64, [6]uint64{0, 0, 8}, allow},
		{"a look at another's limit", unix.SYS_PRLIMIT64, [6]uint64{1}, allow},
		{"another's limit", unix.SYS_PRLIMIT64, [6]uint64{1, 0, 8}, refused},
		{"another's limit, at an address that is the number of an allowed call", unix.SYS_PRLIMIT64, [6]uint64{1, 0, unix.SYS_SOCKET << 32}, refused},
		{"TCP", unix.SYS_SOCKET, [6]uint64{unix.AF_INET, unix.SOCK_STREAM | unix.SOCK_CLOEXEC}, allow},
		{"ping", unix.SYS_SOCKET, [6]uint64{unix.AF_INET, unix.SOCK_RAW, unix.IPPROTO_ICMP}, allow},
		{"raw TCP", unix.SYS_SOCKET, [6]uint64{unix.AF_INET, unix.SOCK_RAW, unix.IPPROTO_TCP}, refused},
		{"packets", unix.SYS_SOCKET, [6]uint64{unix.AF_INET, unix.SOCK_PACKET}, refused},
		{"the host of a virtual machine", unix.SYS_SOCKET, [6]uint64{unix.AF_VSOCK, unix.SOCK_STREAM}, refused},
	} {
		t.Run(c.name, func(t *testing.T) { assert.Equal(t, c.want, decide(t, program, uint32(known.ID), c.number, c.args)) })
	}
	assert.Equal(t, refused, decide(t, program, unix.AUDIT_ARCH_I386, unix.SYS_READ, [6]uint64{}), "another architecture")
}
