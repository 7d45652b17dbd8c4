package sandbox

import (
	"encoding/binary"
	"slices"

	"github.com/elastic/go-seccomp-bpf/arch"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// action is what a seccomp filter does with a system call.
type action uint32

const (
	allow     action = unix.SECCOMP_RET_ALLOW
	askBroker action = unix.SECCOMP_RET_USER_NOTIF
)

// fail skips the call and returns an error. With 0, the call seems to succeed.
func fail(errno unix.Errno) action { return unix.SECCOMP_RET_ERRNO | action(errno) }

// rule allows a system call in any of its cases.
type rule struct {
	call      string
	cases     []conditions
	otherwise action
}

// conditions must all hold.
type conditions []condition

// condition compares the bits of one half of an argument. For an argument of the type int, the kernel ignores the
// upper half, so a filter must too.
type condition struct {
	argument       int
	upper, negated bool
	mask, value    uint32
}

func masked(argument int, mask, value uint32) condition {
	return condition{argument: argument, mask: mask, value: value}
}

func equal(argument int, value uint32) condition { return masked(argument, ^uint32(0), value) }

func without(argument int, bits uint32) condition { return masked(argument, bits, 0) }

func not(c condition) condition {
	c.negated = true
	return c
}

// isNull is for an argument that is a pointer.
func isNull(argument int) conditions {
	upper := equal(argument, 0)
	upper.upper = true
	return conditions{equal(argument, 0), upper}
}

func allowIf(call string, otherwise action, cases ...conditions) rule {
	return rule{call, cases, otherwise}
}

func always(a action, calls ...string) (rules []rule) {
	for _, call := range calls {
		rules = append(rules, rule{call: call, otherwise: a})
	}
	return rules
}

// firstRules returns the first rule for each call.
func firstRules(rules []rule) []rule {
	seen := map[string]bool{}
	return slices.DeleteFunc(slices.Clone(rules), func(r rule) bool {
		defer func() { seen[r.call] = true }()
		return seen[r.call]
	})
}

// The offsets in struct seccomp_data.
const (
	numberOffset    = 0
	archOffset      = 4
	argumentsOffset = 16
)

// assemble returns a seccomp program. All calls without a rule, and the calls of another architecture, get ENOSYS.
// Programs take that for an old kernel: they use clone in place of clone3.
func assemble(rules []rule) ([]byte, error) {
	known, err := arch.GetInfo("")
	if err != nil {
		return nil, err
	}
	unknown := bpf.RetConstant{Val: uint32(fail(unix.ENOSYS))}
	program := []bpf.Instruction{
		bpf.LoadAbsolute{Off: archOffset, Size: 4},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: uint32(known.ID), SkipTrue: 1},
		unknown,
		bpf.LoadAbsolute{Off: numberOffset, Size: 4},
	}
	for _, r := range firstRules(rules) {
		number, exists := known.SyscallNames[r.call]
		if !exists {
			continue
		}
		// The body overwrites the number of the call, so each way through it must return.
		var body []bpf.Instruction
		for _, c := range r.cases {
			body = append(body, c.instructions()...)
		}
		body = append(body, bpf.RetConstant{Val: uint32(r.otherwise)})
		program = append(program, bpf.JumpIf{Cond: bpf.JumpEqual, Val: uint32(number), SkipFalse: uint8(len(body))})
		program = append(program, body...)
	}
	raw, err := bpf.Assemble(append(program, unknown))
	if err != nil {
		return nil, err
	}
	return binary.Append(nil, binary.NativeEndian, raw)
}

// instructions allow the call if all conditions hold, and otherwise go on after their last.
func (all conditions) instructions() []bpf.Instruction {
	isBigEndian := binary.NativeEndian.Uint16([]byte{0, 1}) == 1
	program := []bpf.Instruction{bpf.RetConstant{Val: uint32(allow)}}
	for _, c := range slices.Backward(all) {
		offset := uint32(argumentsOffset + 8*c.argument)
		if c.upper != isBigEndian {
			offset += 4
		}
		fails := bpf.JumpNotEqual
		if c.negated {
			fails = bpf.JumpEqual
		}
		program = append([]bpf.Instruction{
			bpf.LoadAbsolute{Off: offset, Size: 4},
			bpf.ALUOpConstant{Op: bpf.ALUOpAnd, Val: c.mask},
			bpf.JumpIf{Cond: fails, Val: c.value, SkipTrue: uint8(len(program))},
		}, program...)
	}
	return program
}
