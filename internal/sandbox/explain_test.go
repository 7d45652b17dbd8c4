package sandbox

import (
	"errors"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/sandbox/internal/supervisor"
)

func TestAllCuresAreNamedAtOnce(t *testing.T) {
	const (
		works, refused = supervisor.Works, "fork/exec /proc/self/exe: operation not permitted"
		// These are the lines of /proc/self/status in real containers.
		docker   = "CapEff:\t00000000a80425fb\nSeccomp:\t2"
		sysAdmin = "CapEff:\t00000000a82425fb\nSeccomp:\t2"
		pod      = "CapEff:\t00000000a80425fb\nSeccomp:\t0"
		enforced = "docker-default (enforce)"
	)
	masks := []string{"/proc/bus", "/proc/kcore"}
	nvidia := []string{"/proc/driver/nvidia"}
	type probes = supervisor.Probes
	for _, c := range []struct {
		name   string
		probes probes
		user   bool
		// files are those of the kernel, by their last names.
		files      map[string]string
		want, omit []string
	}{
		{
			name: "Docker's defaults on Ubuntu 22.04", probes: probes{UserNamespace: refused, BelowProc: masks, OnOverlay: true},
			files: map[string]string{"status": docker, "current": enforced, "osrelease": "5.15.0-91-generic"},
			want: []string{
				"`--cap-add SYS_ADMIN --security-opt apparmor=unconfined`",
				"`--security-opt seccomp=unconfined --security-opt systempaths=unconfined --security-opt apparmor=unconfined`",
				"unmask=ALL", "procMount: Unmasked", "hostUsers: false", "need Linux 6.6", "sandbox.dir",
			},
			omit: []string{"sysctl", "--user", "Use Linux"},
		},
		{
			name: "Docker's defaults with GPUs", probes: probes{UserNamespace: refused, BelowProc: slices.Concat(masks, nvidia), OnOverlay: true},
			files: map[string]string{"status": docker, "osrelease": "6.6.0"},
			want:  []string{"add `--cap-add SYS_ADMIN`.", "/proc/driver/nvidia", "files in memory"},
			omit:  []string{"systempaths", "procMount", "apparmor=", "Linux 6.6"},
		},
		{
			name: "SYS_ADMIN under AppArmor", probes: probes{UserNamespace: works, Mount: "permission denied", BelowProc: slices.Concat(masks, nvidia)},
			files: map[string]string{"status": sysAdmin, "current": enforced, "apparmor_restrict_unprivileged_userns": "1"},
			want:  []string{"add `--security-opt apparmor=unconfined`.", "docker-default forbids", "appArmorProfile"},
			omit:  []string{"--cap-add", "systempaths", "sysctl", "sandbox.dir"},
		},
		{
			name: "a default pod", probes: probes{UserNamespace: works, Mount: works, Proc: "not permitted", Overlay: works, BelowProc: masks},
			files: map[string]string{"status": pod},
			want:  []string{"add `--security-opt systempaths=unconfined`", "add: [SYS_ADMIN]", "hostUsers: false"},
			omit:  []string{"seccomp=", "sandbox.dir"},
		},
		{
			name: "a user in a privileged container with GPUs", user: true,
			probes: probes{UserNamespace: works, Mount: works, Proc: "not permitted", BelowProc: nvidia},
			want:   []string{"`--user 0 --cap-add SYS_ADMIN`", "/proc/driver/nvidia"},
		},
		{
			name: "a mount that is locked", probes: probes{UserNamespace: works, Mount: works, Proc: "not permitted", BelowProc: nvidia},
			files: map[string]string{"status": sysAdmin}, want: []string{"without a user namespace"},
		},
		{
			name: "root without capabilities", probes: probes{UserNamespace: refused},
			files: map[string]string{"status": "CapEff:\t0000000000200082\nSeccomp:\t2"},
			want:  []string{"`--cap-add SETGID --cap-add SYS_CHROOT --cap-add SETFCAP`", "[SYS_ADMIN, SETGID, SYS_CHROOT, SETFCAP]"},
		},
		{
			name: "SELinux", probes: probes{UserNamespace: works, Mount: "permission denied"},
			files: map[string]string{"status": sysAdmin}, want: []string{"label=disable"},
		},
		{
			name: "an old seccomp profile", probes: probes{UserNamespace: works, Mount: works, Proc: works, Overlay: works},
			files: map[string]string{"status": sysAdmin}, want: []string{"seccomp=unconfined"},
		},
		{
			name: "Ubuntu 24.04 with a home on NFS", user: true, probes: probes{UserNamespace: works, Mount: "permission denied", Folder: "not supported"},
			files: map[string]string{"apparmor_restrict_unprivileged_userns": "1", "current": "unconfined"},
			want:  []string{"`sysctl kernel.apparmor_restrict_unprivileged_userns=0`", "/boxes cannot hold an overlay", "sandbox.dir"},
			omit:  []string{"Docker"},
		},
		{
			name: "an old and hardened kernel", user: true, probes: probes{UserNamespace: refused},
			files: map[string]string{"unprivileged_userns_clone": "0", "max_net_namespaces": "0", "osrelease": "5.4.0"},
			want:  []string{"`sysctl user.max_net_namespaces=16384 kernel.unprivileged_userns_clone=1`", "Linux 5.12"},
			omit:  []string{"Docker"},
		},
		{
			name: "too many namespaces", user: true, probes: probes{UserNamespace: "fork/exec /proc/self/exe: no space left on device"},
			want: []string{"`sysctl user.max_user_namespaces=16384`"},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			read := func(file string) string { return c.files[path.Base(file)] }
			m := machine{Probes: c.probes, os: "linux", root: !c.user, dir: "/boxes", read: read}
			text := m.explain(errors.New("a step has failed")).Error()
			for _, want := range append(c.want, "a step has failed", "focus work", "sandbox.harbor", "sandbox.command") {
				require.Contains(t, text, want)
			}
			for _, omit := range c.omit {
				require.NotContains(t, text, omit)
			}
		})
	}
}

// Each further import can let dozens of packages start before the init process; see package initproc.
func TestTheInitProcessHasFewImports(t *testing.T) {
	out, err := exec.Command("go", "list", "-f", `{{join .Imports " "}}`, "./internal/initproc", "./internal/wire").Output()
	require.NoError(t, err)
	require.Subset(t, strings.Fields("bytes cmp context encoding/binary encoding/json errors fmt io io/fs math os path runtime slices strconv strings sync sync/atomic syscall time unsafe focus/internal/sandbox/internal/wire"), strings.Fields(string(out)))
}
