package sandbox

import (
	"runtime"
	"slices"

	"github.com/elastic/go-seccomp-bpf/arch"
	"github.com/moby/profiles/seccomp"
	"golang.org/x/sys/unix"
)

// seccompFilter returns the seccomp program of a sandbox. It allows what Docker allows a container without
// capabilities, but no new namespace, and only sockets that a network namespace confines.
func seccompFilter() ([]byte, error) {
	allowed, err := unconditionalSyscalls()
	if err != nil {
		return nil, err
	}
	return assemble(append(always(allow, allowed...), conditionalSyscalls()...))
}

// unconditionalSyscalls returns the system calls that are allowed with any arguments. The list comes from
// DefaultProfile in github.com/moby/profiles/seccomp, at the version in go.mod.
func unconditionalSyscalls() ([]string, error) {
	known, err := arch.GetInfo("")
	if err != nil {
		return nil, err
	}
	// Docker allows these three. socketcall would hide the family of a socket from the filter, and
	// conditionalSyscalls has the rules of the others.
	excluded := []string{"socketcall", "fallocate", "prlimit64"}
	names := []string{"chroot", "personality"}
	for _, rule := range seccomp.DefaultProfile().Syscalls {
		if !allowsAlways(rule) {
			continue
		}
		for _, name := range rule.Names {
			_, exists := known.SyscallNames[name]
			if exists && !slices.Contains(excluded, name) && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names, nil
}

// allowsAlways reports whether a rule allows its calls on this architecture, with any arguments and no capability.
func allowsAlways(rule *seccomp.Syscall) bool {
	if rule.Action != "SCMP_ACT_ALLOW" || len(rule.Args) > 0 {
		return false
	}
	needs := rule.Includes
	if needs == nil {
		return true
	}
	fitsArch := len(needs.Arches) == 0 || slices.Contains(needs.Arches, runtime.GOARCH)
	return fitsArch && len(needs.Caps) == 0
}

// conditionalSyscalls returns the rules that are stricter than Docker's, or that look at arguments.
func conditionalSyscalls() []rule {
	return []rule{
		cloneRule(),
		// With fallocate, a loop would fill the host's disk before its files are measured. The C library does without it.
		{call: "fallocate", otherwise: fail(unix.EOPNOTSUPP)},
		// A process can set only its own limits (the id is 0), and read the limits of other processes (no new limit is
		// given). A low limit on the init process could make the kernel end it, which looks like a fault of the host.
		allowIf("prlimit64", fail(unix.ENOSYS), conditions{equal(0, 0)}, isNull(2)),
		allowIf("socket", fail(unix.ENOSYS), allowedSockets()...),
	}
}

// cloneRule allows no new namespace. In a new user namespace, a process would have all capabilities again.
func cloneRule() rule {
	const namespaces = unix.CLONE_NEWNS | unix.CLONE_NEWUTS | unix.CLONE_NEWIPC | unix.CLONE_NEWUSER | unix.CLONE_NEWPID | unix.CLONE_NEWNET | unix.CLONE_NEWCGROUP
	return allowIf("clone", fail(unix.ENOSYS), conditions{without(0, namespaces)})
}

// socketTypeBits are the bits of the type in the second argument of socket. The others are flags.
const socketTypeBits = 0xf

// allowedSockets returns the kinds of sockets. A network namespace does not confine all other families, such as AF_VSOCK.
func allowedSockets() []conditions {
	const family, kind, protocol = 0, 1, 2
	all := []conditions{{equal(family, unix.AF_UNIX)}, {equal(family, unix.AF_NETLINK)}}
	for _, ip := range []struct{ family, icmp uint32 }{{unix.AF_INET, unix.IPPROTO_ICMP}, {unix.AF_INET6, unix.IPPROTO_ICMPV6}} {
		// Only ping gets a raw socket. The type SOCK_PACKET is left out, because the kernel makes it one of AF_PACKET.
		all = append(all,
			conditions{equal(family, ip.family), without(kind, socketTypeBits&^(unix.SOCK_STREAM|unix.SOCK_SEQPACKET))},
			conditions{equal(family, ip.family), without(kind, socketTypeBits&^unix.SOCK_DGRAM)},
			conditions{equal(family, ip.family), without(kind, socketTypeBits&^unix.SOCK_RAW), equal(protocol, ip.icmp)},
		)
	}
	return all
}
