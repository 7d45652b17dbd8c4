# Starts real containers as users have them, with podman and Docker's own seccomp profile.
#
#   prepare_containers          makes the image. Call it once, with `need`
#   inside KIND COMMAND...      runs a command in a new container of a kind
#   scored KIND JOB [FLAG...]   plays cmd/internal/e2e/containers/JOB.yaml there, and checks the value of each reward
#
# A container has no network. Its root is an overlay, with this machine's /usr read-only, the program at
# /opt/focus, this folder at /ci, and $work/out at /out. The array `more` has further flags for podman, and `with` adds some.

more=()

# flags_of KIND sets the array `flags`.
flags_of() {
	# These are Docker's capabilities. podman has three fewer.
	local capabilities=(--cap-add=AUDIT_WRITE,MKNOD,NET_RAW) profile=(--security-opt "seccomp=$work/docker-seccomp.json")
	case $1 in
	docker) flags=("${capabilities[@]}" "${profile[@]}") ;;
	# Kubernetes masks /proc as Docker does, and by default has no seccomp profile.
	default-pod) flags=("${capabilities[@]}" --security-opt seccomp=unconfined) ;;
	# verl's guide starts its container with this capability.
	sys-admin) flags=("${capabilities[@]}" "${profile[@]}" --cap-add=SYS_ADMIN) ;;
	least) flags=(--cap-drop=ALL --cap-add=SYS_ADMIN,DAC_OVERRIDE,SETGID,SETUID,SYS_CHROOT,SETFCAP "${profile[@]}") ;;
	privileged) flags=(--privileged) ;;
	# NVIDIA's runtime mounts a tmpfs below /proc/driver. runc allows no such mount, so the container makes it.
	nvidia) flags=(--privileged --entrypoint '["sh", "-c", "mount -t tmpfs -o mode=555 tmpfs /proc/driver && exec \"$@\"", "sh"]') ;;
	# To an ordinary user, a privileged container is like a machine.
	user) flags=(--privileged --user=user) ;;
	# These are the cures that focus names for those who cannot have SYS_ADMIN.
	unconfined) flags=("${capabilities[@]}" --security-opt seccomp=unconfined --security-opt unmask=ALL) ;;
	pod-with-own-users) flags_of unconfined && flags+=(--uidmap=0:300000:65536 --gidmap=0:300000:65536) ;;
	example-pod)
		"$cache/readers/bin/python" "$e2e/containers/pod.py" "$ci/../examples/cluster/kubernetes.yaml" "$work/docker-seccomp.json" >"$work/pod-flags" || return
		mapfile -t flags <"$work/pod-flags"
		flags+=("${capabilities[@]}")
		;;
	*) echo "there is no kind of container $1" && return 1 ;;
	esac
}

prepare_containers() {
	local root=$work/image name profiles
	image=localhost/focus-ci:$(basename "$scratch" | tr -dc a-zA-Z0-9)
	mkdir -p "$root"/{etc,usr,root,home/user,var} "$work/out" && mkdir -m 1777 "$root/tmp" "$root/var/tmp" && chmod 1777 "$work/out" || return
	for name in bin sbin lib lib64; do ln -s "usr/$name" "$root/$name"; done
	cp -a /etc/alternatives /etc/ld.so.cache "$root/etc" || return
	printf '%s\n' root:x:0:0::/root:/bin/bash user:x:1000:1000::/home/user:/bin/bash nobody:x:65534:65534::/:/bin/false >"$root/etc/passwd"
	printf '%s\n' root:x:0: user:x:1000: nogroup:x:65534: >"$root/etc/group"
	chmod 777 "$root/home/user"
	profiles=$(go list -m -f '{{.Dir}}' github.com/moby/profiles/seccomp) && cp "$profiles/default.json" "$work/docker-seccomp.json" || return
	tar -C "$root" --owner=0 --group=0 -c . | podman import -q - "$image" >/dev/null || return
	trap "podman rmi -f $image >/dev/null; work=${work@Q} stop_all" EXIT
	[ "$(inside docker stat -f -c %T /)" = overlayfs ]
}

inside() {
	local flags
	flags_of "$1" || return
	# podman's own limits can be above those that this machine may set.
	podman run --rm --runtime=runc --network=none --ulimit=nofile=4096 --ulimit=nproc=4096 --timeout=200 --workdir=/ci \
		-v /usr:/usr:ro -v "$focus:/opt/focus:ro" -v "$e2e/containers:/ci:ro" -v "$work/out:/out" \
		-e PATH=/opt:/usr/sbin:/usr/bin -e PYTHONDONTWRITEBYTECODE=1 "${flags[@]}" "${more[@]}" "$image" "${@:2}"
}

# scored leaves what the job has printed in $work/job.log. It needs the venv `readers`.
scored() {
	local run=run-$RANDOM$RANDOM
	inside "$1" python3 model.py run "$2.yaml" --out "/out/$run" "${@:3}" >"$work/job.log" 2>&1 &&
		"$focus" verify "$work/out/$run" >/dev/null &&
		"$cache/readers/bin/python" "$e2e/containers/rewards.py" "$work/out/$run" && return
	tail -20 "$work/job.log"
	return 1
}

# refused KIND ARG... succeeds if focus ends with exit code 2 there. It leaves what focus has printed in $work/job.log.
refused() {
	local status=0
	inside "$1" focus "${@:2}" >"$work/job.log" 2>&1 || status=$?
	[ $status = 2 ] || { echo "the exit code is $status" && cat "$work/job.log" && return 1; }
}

# sandbox_tests KIND 'A|B' runs tests of internal/sandbox there, with their folders on the container's overlay.
sandbox_tests() {
	local more=("${more[@]}" -e FOCUS_SANDBOXES_WORK=1 -e FOCUS_SLOW_TESTS=1)
	[ -x "$work/out/sandbox.test" ] || go test -vet=off -c -o "$work/out/sandbox.test" ./internal/sandbox || return
	inside "$1" /out/sandbox.test -test.v -test.run "$2" >"$work/tests.log" 2>&1 && ! grep -qe '--- SKIP' "$work/tests.log" &&
		[ "$(grep -c '^--- PASS' "$work/tests.log")" -ge "$(tr '|' '\n' <<<"$2" | wc -l)" ] && return
	tail -60 "$work/tests.log"
	return 1
}

# with 'FLAG...' COMMAND... runs a command whose containers get further flags.
with() {
	local more=("${more[@]}" $1)
	"${@:2}"
}

# said TEXT... succeeds if $work/job.log has each text.
said() {
	local text
	for text; do
		grep -qF -e "$text" "$work/job.log" || { echo "it does not say: $text" && cat "$work/job.log" && return 1; }
	done
}
