package sandbox

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"focus/internal/sandbox/internal/supervisor"
)

// UnavailableError says that no sandbox of namespaces can be made, with all that is in the way.
type UnavailableError struct {
	// Err is the first step that has failed.
	Err error
	// Causes has a sentence for each obstacle. Cures has one for each change, and for each other way to get sandboxes.
	Causes, Cures []string
}

func (e *UnavailableError) Error() string {
	const item = "\n  - "
	text := "no sandbox can be made here: " + e.FirstError()
	if len(e.Causes) > 0 {
		text += "\nIn the way:" + item + strings.Join(e.Causes, item)
	}
	return text + "\nFixes:" + item + strings.Join(e.Cures, item)
}

// FirstError returns the text of Err in one line.
func (e *UnavailableError) FirstError() string {
	return strings.ReplaceAll(strings.TrimSpace(e.Err.Error()), "\n", "; ")
}

func (e *UnavailableError) Unwrap() error { return e.Err }

// explain adds all causes and cures to the error of a sandbox that cannot be made. The error itself shows only
// the first obstacle, and a user should have to start a container again only once.
func (h *Host) explain(ctx context.Context, err error) error {
	m := machine{Probes: supervisor.Probe(ctx, h.jobDir), os: runtime.GOOS, root: os.Geteuid() == 0, dir: h.Dir, read: readSetting}
	return m.explain(err)
}

func readSetting(path string) string {
	text, _ := os.ReadFile(path) // most kernels lack some
	return strings.Trim(string(text), " \n\x00")
}

// machine is what is known of the place where focus runs.
type machine struct {
	supervisor.Probes
	os   string
	root bool
	// dir is sandbox.dir.
	dir string
	// read returns a file of the kernel, or nothing.
	read func(path string) string
}

const otherWays = "Or have sandboxes made elsewhere: by workers on other machines (`focus work`), " +
	"by a provider (sandbox.harbor), or by a command that starts containers (sandbox.command)."

func (m machine) explain(err error) *UnavailableError {
	e := &UnavailableError{Err: err}
	if m.os != "linux" {
		e.Cures = []string{"Use a Linux machine.", otherWays}
		return e
	}
	m.explainKernel(e)
	m.explainContainer(e)
	m.explainFolder(e)
	if len(e.Causes) == 0 && m.hasSeccomp() {
		e.add("A seccomp filter may forbid a system call that sandboxes need, such as mount_setattr.",
			"Start the container with `--security-opt seccomp=unconfined`, or the pod with `seccompProfile: {type: Unconfined}`.")
	}
	e.Cures = append(e.Cures, otherWays)
	return e
}

func (e *UnavailableError) add(cause, cure string) {
	e.Causes = append(e.Causes, cause)
	e.Cures = append(e.Cures, cure)
}

// explainKernel adds what only root of the machine can change.
func (m machine) explainKernel(e *UnavailableError) {
	if m.olderThan(5, 12) {
		e.add("This is Linux "+m.release()+".", "Use Linux 5.12 or later.")
	}
	var settings []string
	for _, kind := range []string{"user", "mnt", "pid", "net", "ipc", "uts", "cgroup"} {
		name := "max_" + kind + "_namespaces"
		// The kernel answers ENOSPC when a limit of namespaces is reached.
		usedUp := kind == "user" && strings.Contains(string(m.UserNamespace)+e.Err.Error(), "/exe: no space left")
		if m.read("/proc/sys/user/"+name) == "0" || usedUp {
			e.Causes = append(e.Causes, "The kernel allows no more namespaces (user."+name+").")
			settings = append(settings, "user."+name+"=16384")
		}
	}
	if m.read("/proc/sys/kernel/unprivileged_userns_clone") == "0" && m.UserNamespace.Failed() && !m.has(capSysAdmin) {
		e.Causes = append(e.Causes, "Only root of the machine may make user namespaces.")
		settings = append(settings, "kernel.unprivileged_userns_clone=1")
	}
	if m.read("/proc/sys/kernel/apparmor_restrict_unprivileged_userns") == "1" && m.Mount != supervisor.Works && !m.has(capSysAdmin) {
		e.Causes = append(e.Causes, "AppArmor restricts the user namespaces of a program that has no profile with `userns,`, as on Ubuntu 24.04.")
		settings = append(settings, "kernel.apparmor_restrict_unprivileged_userns=0")
	}
	if len(settings) > 0 {
		e.Cures = append(e.Cures, "Run `sysctl "+strings.Join(settings, " ")+"` as root of the machine.")
	}
}

// runtimeMounts are the mounts below /proc that Docker 28, podman 4.3 and Kubernetes make, and can leave out.
var runtimeMounts = strings.Fields("acpi asound bus fs interrupts irq kcore keys latency_stats sched_debug scsi sys sysrq-trigger timer_list timer_stats")

// obstacles is what a container's runtime has put in the way.
type obstacles struct {
	seccomp bool
	// profile is the AppArmor profile of this process.
	profile string
	// masks are the mounts below /proc that a flag removes, and foreign the others, such as NVIDIA's.
	masks, foreign []string
	// dropped has the usual capabilities that root lacks.
	dropped []string
}

// obstacles takes the word of a probe where one could be tried. Behind an obstacle, it goes by what the kernel shows.
func (m machine) obstacles() (o obstacles) {
	if m.Mount != supervisor.Works || m.Proc.Failed() && len(m.BelowProc) == 0 {
		label := cmp.Or(m.read("/proc/self/attr/apparmor/current"), m.read("/proc/self/attr/current"))
		if name, enforced := strings.CutSuffix(label, " (enforce)"); enforced {
			o.profile = name
		}
	}
	// With SYS_ADMIN, focus removes the mounts itself, once it may mount at all.
	if m.Proc.Failed() || m.Proc == "" && !m.has(capSysAdmin) {
		for _, path := range m.BelowProc {
			if slices.Contains(runtimeMounts, strings.TrimPrefix(path, "/proc/")) {
				o.masks = append(o.masks, path)
			} else {
				o.foreign = append(o.foreign, path)
			}
		}
	}
	for _, c := range usualCapabilities {
		if m.root && !m.has(c.bit) {
			o.dropped = append(o.dropped, c.name)
		}
	}
	refused := strings.Contains(string(m.UserNamespace), "not permitted") || m.Namespaces.Failed()
	// The usual profiles allow namespaces with SYS_ADMIN. The kernel refuses them to a root that lacks SETFCAP.
	byCapabilities := m.has(capSysAdmin) && len(o.dropped) > 0
	o.seccomp = m.hasSeccomp() && refused && !byCapabilities
	return o
}

// explainContainer adds what the flags of a container change.
func (m machine) explainContainer(e *UnavailableError) {
	o := m.obstacles()
	before := len(e.Causes)
	if o.seccomp {
		e.Causes = append(e.Causes, "A seccomp filter forbids namespaces, as Docker's default does.")
	}
	if o.profile != "" {
		e.Causes = append(e.Causes, "The AppArmor profile "+o.profile+" forbids mounts.")
	} else if m.Mount.Failed() && len(e.Causes) == 0 {
		e.Causes = append(e.Causes, "Mounts are forbidden, as by SELinux or a seccomp filter: "+string(m.Mount)+".")
	}
	if len(o.masks) > 0 {
		e.Causes = append(e.Causes, "The container hides parts of /proc, such as "+o.masks[0]+".")
	}
	if len(o.foreign) > 0 {
		e.Causes = append(e.Causes, "Mounts hide parts of /proc, and only root with SYS_ADMIN can get past them: "+strings.Join(o.foreign, ", ")+".")
	}
	if len(o.dropped) > 0 {
		e.Causes = append(e.Causes, "Root lacks the capabilities "+strings.Join(o.dropped, ", ")+".")
	}
	if len(e.Causes) == before {
		return
	}
	e.Cures = append(e.Cures, m.dockerCure(o), kubernetesCure(o))
}

// dockerCure names the flags that are missing: with SYS_ADMIN, and also without it where that can work.
func (m machine) dockerCure(o obstacles) string {
	var both, withAdmin, without []string
	for _, name := range o.dropped {
		both = append(both, "--cap-add "+name)
	}
	if o.profile != "" {
		both = append(both, "--security-opt apparmor=unconfined")
	} else if m.Mount.Failed() {
		both = append(both, "--security-opt label=disable --security-opt seccomp=unconfined")
	}
	if o.seccomp {
		without = append(without, "--security-opt seccomp=unconfined")
	}
	if len(o.masks) > 0 {
		without = append(without, "--security-opt systempaths=unconfined")
	}
	if !m.root {
		withAdmin = append(withAdmin, "--user 0")
	}
	withAdmin = append(withAdmin, "--cap-add SYS_ADMIN")
	flags := func(first []string) string { return "`" + strings.Join(slices.Concat(first, both), " ") + "`" }
	const start = "Docker or podman: add "
	var forPodman string
	if len(o.masks) > 0 {
		forPodman = " For podman, write unmask=ALL in place of systempaths=unconfined."
	}
	switch {
	case len(o.foreign) > 0 && m.has(capSysAdmin):
		// The mounts were made above this user namespace, so they are locked.
		return "Docker or podman: start the container as root of the machine, without a user namespace, and with " + flags(withAdmin) + "."
	case len(o.foreign) > 0:
		return start + flags(withAdmin) + "."
	case m.has(capSysAdmin) || len(without) == 0:
		return start + flags(without) + "." + forPodman
	}
	return start + flags(withAdmin) + ". Without that capability, add " + flags(without) + "." + forPodman
}

// kubernetesCure names all fields, because the next pod can be on a node with other defaults.
func kubernetesCure(o obstacles) string {
	cure := "Kubernetes: give the container the securityContext `{runAsUser: 0, capabilities: {add: [" +
		strings.Join(append([]string{"SYS_ADMIN"}, o.dropped...), ", ") + "]}, appArmorProfile: {type: Unconfined}}`."
	if len(o.foreign) > 0 {
		return cure
	}
	return cure + " Without SYS_ADMIN, add `procMount: Unmasked` and `seccompProfile: {type: Unconfined}` there, and `hostUsers: false` to the pod."
}

// explainFolder adds what sandbox.dir changes.
func (m machine) explainFolder(e *UnavailableError) {
	const cure = "Name a folder on a local disk in sandbox.dir, such as one with ext4 or XFS. In a container, that is a volume."
	// Where it could not be tried, an overlay needs a tmpfs with extended attributes.
	oldTmpfs := m.OnOverlay && m.Overlay == "" && m.olderThan(6, 6)
	switch {
	case m.OnOverlay && m.Overlay.Failed() || oldTmpfs:
		e.add(m.dir+" is on the container's own overlay. Sandboxes then need Linux 6.6, or a privileged container with mkfs.ext4.", cure)
	case cmp.Or(m.Overlay, m.Folder).Failed():
		e.add(fmt.Sprintf("%s cannot hold an overlay, which NFS and Lustre cannot either: %s.", m.dir, cmp.Or(m.Overlay, m.Folder)), cure)
	case m.OnOverlay:
		e.Cures = append(e.Cures, "It also helps to name a folder on a volume in sandbox.dir. Without one, running sandboxes may keep their files in memory.")
	case len(e.Causes) == 0 && strings.Contains(e.Err.Error(), m.dir):
		e.Cures = append(e.Cures, cure)
	}
}

const capSysAdmin = 21

// usualCapabilities are the capabilities in Docker's default set that root needs for sandboxes.
var usualCapabilities = []struct {
	name string
	bit  uint
}{{"DAC_OVERRIDE", 1}, {"SETGID", 6}, {"SETUID", 7}, {"SYS_CHROOT", 18}, {"SETFCAP", 31}}

// status returns a field of /proc/self/status.
func (m machine) status(name string) string {
	_, rest, _ := strings.Cut("\n"+m.read("/proc/self/status"), "\n"+name+":\t")
	value, _, _ := strings.Cut(rest, "\n")
	return value
}

func (m machine) hasSeccomp() bool { return m.status("Seccomp") == "2" }

// has reports whether this process has a capability.
func (m machine) has(bit uint) bool {
	set, _ := strconv.ParseUint(m.status("CapEff"), 16, 64) // without the field it has none
	return set>>bit&1 == 1
}

func (m machine) release() string { return m.read("/proc/sys/kernel/osrelease") }

// olderThan reports whether the kernel is known to be older than a version.
func (m machine) olderThan(major, minor int) bool {
	version := make([]int, 2)
	_, err := fmt.Sscanf(m.release(), "%d.%d", &version[0], &version[1])
	return err == nil && slices.Compare(version, []int{major, minor}) < 0
}
