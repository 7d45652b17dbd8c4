package sandbox

import (
	"encoding/binary"
	"runtime"
	"slices"

	bpfseccomp "github.com/elastic/go-seccomp-bpf"
	"github.com/elastic/go-seccomp-bpf/arch"
	"github.com/moby/profiles/seccomp"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// filter returns the seccomp program of a sandbox. It allows what Docker allows a container without
// capabilities, but no new namespace, and only sockets that a network namespace confines.
func filter() ([]byte, error) {
	known, err := arch.GetInfo("")
	if err != nil {
		return nil, err
	}
	plain := bpfseccomp.SyscallGroup{Action: bpfseccomp.ActionAllow, Names: []string{"chroot", "personality"}}
	for _, rule := range seccomp.DefaultProfile().Syscalls {
		needs := rule.Includes
		if rule.Action != "SCMP_ACT_ALLOW" || len(rule.Args) > 0 || needs != nil && (len(needs.Caps) > 0 || len(needs.Arches) > 0 && !slices.Contains(needs.Arches, runtime.GOARCH)) {
			continue
		}
		for _, name := range rule.Names {
			if _, ok := known.SyscallNames[name]; ok && !slices.Contains([]string{"socketcall", "fallocate", "prlimit64"}, name) && !slices.Contains(plain.Names, name) {
				plain.Names = append(plain.Names, name)
			}
		}
	}
	const namespaces = unix.CLONE_NEWNS | unix.CLONE_NEWUTS | unix.CLONE_NEWIPC | unix.CLONE_NEWUSER | unix.CLONE_NEWPID | unix.CLONE_NEWNET | unix.CLONE_NEWCGROUP
	only := func(name string, how bpfseccomp.Operation, value uint64) bpfseccomp.SyscallGroup {
		conditions := bpfseccomp.ArgumentConditions{{Operation: how, Value: value}}
		return bpfseccomp.SyscallGroup{Action: bpfseccomp.ActionAllow, NamesWithCondtions: []bpfseccomp.NameWithConditions{{Name: name, Conditions: conditions}}}
	}
	policy := bpfseccomp.Policy{DefaultAction: bpfseccomp.ActionErrno}
	for names := range slices.Chunk(plain.Names, 200) { // a jump reaches 255 instructions
		policy.Syscalls = append(policy.Syscalls, bpfseccomp.SyscallGroup{Action: plain.Action, Names: names})
	}
	policy.Syscalls = append(policy.Syscalls, only("clone", bpfseccomp.BitsNotSet, namespaces))
	// With fallocate, a loop would fill the host's disk before its files are measured. The C library does without it.
	policy.Syscalls = append(policy.Syscalls, bpfseccomp.SyscallGroup{Action: bpfseccomp.ActionErrno | bpfseccomp.Action(unix.EOPNOTSUPP), Names: []string{"fallocate"}})
	// A process can set only its own limits. Those of process 1 could make the kernel end it, which looks like a fault of the host.
	reading := only("prlimit64", bpfseccomp.Equal, 0)
	reading.NamesWithCondtions[0].Conditions[0].Argument = 2
	policy.Syscalls = append(policy.Syscalls, only("prlimit64", bpfseccomp.Equal, 0), reading)
	sockets := only("socket", bpfseccomp.Equal, unix.AF_UNIX)
	for _, family := range []uint64{unix.AF_INET, unix.AF_INET6, unix.AF_NETLINK} {
		sockets.NamesWithCondtions = append(sockets.NamesWithCondtions, only("socket", bpfseccomp.Equal, family).NamesWithCondtions...)
	}
	policy.Syscalls = append(policy.Syscalls, sockets)
	program, err := policy.Assemble()
	if err != nil {
		return nil, err
	}
	// All else gets ENOSYS, which programs take for an old kernel: they use clone in place of clone3.
	program[len(program)-1] = bpf.RetConstant{Val: uint32(bpfseccomp.ActionErrno) | uint32(unix.ENOSYS)}
	raw, err := bpf.Assemble(program)
	if err != nil {
		return nil, err
	}
	return binary.Append(nil, binary.NativeEndian, raw)
}
