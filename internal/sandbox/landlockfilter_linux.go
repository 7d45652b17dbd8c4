package sandbox

import (
	"fmt"
	"runtime"
	"slices"
	"strings"

	"github.com/elastic/go-seccomp-bpf/arch"
	"golang.org/x/sys/unix"

	"focus/internal/sandbox/internal/initproc"
)

// harmlessCalls act only on the caller, on its children or on files that it has open, or they only tell about
// the machine. The list is our own, so that a new release of Docker's profile cannot add a call that needs a namespace.
const harmlessCalls = `
	read write readv writev pread64 pwrite64 preadv pwritev preadv2 pwritev2 lseek close close_range dup dup2 dup3
	fstat fstatfs fsync fdatasync ftruncate flock getdents getdents64 fchdir getcwd umask fadvise64 readahead sync syncfs
	sync_file_range sendfile copy_file_range splice tee vmsplice pipe pipe2 memfd_create
	brk mmap munmap mremap mprotect madvise msync mincore mlock mlock2 munlock mlockall munlockall membarrier mseal
	pkey_alloc pkey_free pkey_mprotect map_shadow_stack
	futex futex_waitv futex_wait futex_wake futex_requeue set_robust_list set_tid_address rseq arch_prctl personality
	fork vfork execveat exit exit_group wait4 waitid pidfd_open setsid restart_syscall
	rt_sigaction rt_sigprocmask rt_sigreturn rt_sigpending rt_sigsuspend rt_sigtimedwait sigaltstack signalfd signalfd4 pause
	poll ppoll select pselect6 epoll_create epoll_create1 epoll_ctl epoll_wait epoll_pwait epoll_pwait2 eventfd eventfd2
	time times gettimeofday clock_gettime clock_getres clock_nanosleep nanosleep alarm getitimer setitimer
	timer_create timer_delete timer_getoverrun timer_gettime timer_settime timerfd_create timerfd_gettime timerfd_settime
	getpid getppid gettid getpgid getpgrp getsid getuid geteuid getgid getegid getresuid getresgid getgroups capget capset
	setuid setgid setreuid setregid setresuid setresgid setfsuid setfsgid setgroups
	getrlimit getrusage getpriority ioprio_get getcpu getrandom sysinfo uname
	sched_yield sched_getaffinity sched_getattr sched_getparam sched_getscheduler sched_get_priority_max
	sched_get_priority_min sched_rr_get_interval
	listen accept accept4 shutdown getsockname getpeername getsockopt sendto sendmsg sendmmsg recvfrom recvmsg recvmmsg
	landlock_create_ruleset landlock_add_rule landlock_restrict_self`

// unsupportedCalls get the answer of a file system without them, which programs expect.
const unsupportedCalls = `fallocate getxattr lgetxattr fgetxattr listxattr llistxattr flistxattr removexattr lremovexattr fremovexattr`

// landlockFilter returns the seccomp program of a sandbox under Landlock, and the numbers of the system calls that
// the broker must know. A call that only a sandbox of namespaces allows goes to the broker, which makes or refuses it.
func landlockFilter() (program []byte, calls map[string]int, err error) {
	if runtime.GOARCH != "amd64" && runtime.GOARCH != "arm64" {
		return nil, nil, fmt.Errorf("focus has no seccomp filter for Landlock on %s", runtime.GOARCH)
	}
	known, err := arch.GetInfo("")
	if err != nil {
		return nil, nil, err
	}
	withNamespaces, err := unconditionalSyscalls()
	if err != nil {
		return nil, nil, err
	}
	// The first rule for a call decides.
	rules := slices.Concat(
		always(allow, strings.Fields(harmlessCalls)...),
		always(fail(unix.EOPNOTSUPP), strings.Fields(unsupportedCalls)...),
		// The C library then uses the older calls, whose flags the broker can trust.
		always(fail(unix.ENOSYS), "openat2", "fchmodat2"),
		landlockRules(),
		always(askBroker, withNamespaces...),
	)
	calls = map[string]int{}
	for _, r := range firstRules(rules) {
		if number, exists := known.SyscallNames[r.call]; exists && r.otherwise == askBroker {
			calls[r.call] = number
		}
	}
	program, err = assemble(rules)
	return program, calls, err
}

// landlockRules returns the rules that look at arguments. With them, the usual cases need no broker.
func landlockRules() []rule {
	aboutItself := conditions{equal(0, 0)}
	otherResource := func(argument int) condition { return not(equal(argument, initproc.MarkResource)) }
	unixSocket := func(kind uint32) conditions {
		return conditions{equal(0, unix.AF_UNIX), masked(1, socketTypeBits, kind)}
	}
	rules := []rule{
		cloneRule(),
		// Other requests set the owner of a socket, who then gets signals, or the attributes of a file that is only read.
		allowIf("ioctl", fail(unix.ENOTTY), oneOf(1, unix.TIOCINQ, unix.TIOCOUTQ, fionbio, fioclex, fionclex)...),
		// F_SETOWN is left out for the same reason, and F_SETLEASE because it makes others wait for a file.
		allowIf("fcntl", askBroker, oneOf(1,
			unix.F_DUPFD, unix.F_DUPFD_CLOEXEC, unix.F_GETFD, unix.F_SETFD, unix.F_GETFL, unix.F_SETFL, unix.F_GETLK, unix.F_SETLK, unix.F_SETLKW,
			unix.F_OFD_GETLK, unix.F_OFD_SETLK, unix.F_OFD_SETLKW, unix.F_GETPIPE_SZ, unix.F_SETPIPE_SZ, unix.F_ADD_SEALS, unix.F_GET_SEALS,
		)...),
		// A process that is not dumpable would hide its memory and its open files from the init process.
		allowIf("prctl", fail(0), conditions{not(equal(0, unix.PR_SET_DUMPABLE))}),
		// A socket for datagrams can send to any address, also if it is one of a pair.
		allowIf("socket", askBroker, unixSocket(unix.SOCK_STREAM)),
		allowIf("socketpair", askBroker, unixSocket(unix.SOCK_STREAM), unixSocket(unix.SOCK_SEQPACKET)),
		// A socket that stands in for one of TCP lacks these options. A server must get as far as bind, which is noted.
		allowIf("setsockopt", fail(0), conditions{equal(1, unix.SOL_SOCKET), not(equal(2, unix.SO_REUSEPORT))}),
		allowIf("setrlimit", fail(unix.EPERM), conditions{otherResource(0)}),
		allowIf("prlimit64", askBroker, conditions{equal(0, 0), otherResource(1)}),
		allowIf("setpgid", askBroker, conditions{equal(1, 0)}),
		allowIf("setpriority", askBroker, conditions{equal(0, unix.PRIO_PROCESS), equal(1, 0)}),
		// These are fstat. Landlock does not confine what they tell of any file.
		allowIf("newfstatat", askBroker, conditions{masked(3, unix.AT_EMPTY_PATH, unix.AT_EMPTY_PATH)}),
		allowIf("fstatat", askBroker, conditions{masked(3, unix.AT_EMPTY_PATH, unix.AT_EMPTY_PATH)}),
		allowIf("statx", askBroker, conditions{masked(2, unix.AT_EMPTY_PATH, unix.AT_EMPTY_PATH)}),
		// Landlock confines execve, and the broker only notes a program that the kernel cannot find. The init process
		// starts commands while its broker may be stopped. Its call has zeros in the unused arguments, as all of Go's have.
		allowIf("execve", askBroker, slices.Concat(isNull(3), isNull(4), isNull(5))),
	}
	for _, name := range []string{"sched_setaffinity", "sched_setattr", "sched_setparam", "sched_setscheduler"} {
		rules = append(rules, allowIf(name, askBroker, aboutItself))
	}
	return rules
}

// Requests of ioctl that package unix lacks. They are the same on amd64 and arm64.
const (
	fionbio  = 0x5421
	fionclex = 0x5450
	fioclex  = 0x5451
)

// oneOf returns a case for each value of an argument.
func oneOf(argument int, values ...uint32) (cases []conditions) {
	for _, value := range values {
		cases = append(cases, conditions{equal(argument, value)})
	}
	return cases
}
