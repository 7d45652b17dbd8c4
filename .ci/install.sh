# Installs pinned tools into $cache. Call these with `need`.

uv_version=0.14.1
node_version=26.10.0

python_version=3.14.8 # that of .python-version: Ray, vLLM and LiteLLM's dependencies have no build for 3.15
newest_python=3.15.1
trainers_python=3.12.12 # verl allows no later one, and SkyRL no earlier one
oldest_python=$trainers_python # the least that the package requires

# pinned_python puts the Python of conda-forge first in the PATH. No check can then depend on a package that only
# this machine has. It also starts and imports faster than a Python without optimizations, which pyenv builds.
pinned_python() {
	command -v micromamba >/dev/null || return
	conda_tool "python=$python_version" || return
	PATH=$cache/conda/python-$python_version/bin:$PATH
}

# conda_python VERSION installs that Python of conda-forge, and prints its path.
conda_python() { conda_tool "python=$1" >&2 && echo "$cache/conda/python-$1/bin/python"; }

# python_of NAME prints the interpreter for the environment $cache/NAME.
python_of() {
	case $1 in
	# The stages put these on each other's path, so they need the same Python.
	train | peft | notebook | trainer-sources | verl-* | skyrl | engines | sglang | tinker-skyrl) conda_python "$trainers_python" ;;
	trl-newest) conda_python "$newest_python" ;;
	trl-oldest | pyarrow-oldest) conda_python "$oldest_python" ;;
	*) command -v python3 ;;
	esac
}

# uv ARG... runs the pinned uv.
uv() {
	locked "$cache/uv" install_uv && UV_HTTP_TIMEOUT=600 UV_PYTHON_DOWNLOADS=never "$cache/uv/bin/uv" "$@"
}
install_uv() {
	[[ $("$cache/uv/bin/uv" --version 2>/dev/null) == "uv $uv_version"* ]] ||
		{ python3 -m venv "$cache/uv" && "$cache/uv/bin/pip" install -q --disable-pip-version-check "uv==$uv_version"; }
}

# venv NAME REQUIREMENTS [FLAG...] installs into the Python environment $cache/NAME, and removes
# nothing from it. The flags are for `uv pip install`.
venv() { locked "$cache/venv-${1//\//-}" install_venv "$@" && collect_less "$1"; }
install_venv() {
	local home=$cache/$1 python
	python=$(python_of "$1") || return
	# A cache can be older than the choice of a Python.
	if [ "$("$home/bin/python" -V 2>/dev/null)" != "$("$python" -V)" ]; then
		rm -rf "$home" && uv venv -q --seed -p "$python" "$home" || return
	fi
	cmp -s "$2" "$home/installed.txt" && return
	uv pip install -q -p "$home/bin/python" -r "$2" "${@:3}" && cp "$2" "$home/installed.txt"
}

# collect_less NAME lets the Python of an environment collect garbage less often, but only within CI.
# The stages import torch and other large packages very often, and the collections during an import free almost nothing.
collect_less() {
	local site=("$cache/$1"/lib/python3*/site-packages)
	local line='import gc, os; "FOCUS_CI_LOGS" in os.environ and gc.set_threshold(20000)'
	grep -qsxF "$line" "${site[0]}/focus_ci.pth" || echo "$line" >"${site[0]}/focus_ci.pth"
}

# conda_tool NAME=VERSION puts the programs of a package of conda-forge at the end of the PATH.
# They are in $cache/conda/NAME-VERSION/bin.
conda_tool() { locked "$cache/conda" install_conda_tool "$@"; }
install_conda_tool() {
	local home=$cache/conda/${1//[=*]/-}
	if [ ! -f "$home/installed.txt" ]; then
		micromamba create -q -y -p "$home" --override-channels -c conda-forge "$@" && echo "$*" >"$home/installed.txt" || return
	fi
	PATH=$PATH:$home/bin
}

# go_tool PACKAGE@VERSION builds a Go program and puts it on the PATH.
go_tool() {
	local home=$cache/$(go env GOVERSION)/${1##*/}
	[ -x "$home/$(basename "${1%@*}")" ] || GOBIN=$home go install "$1" || return
	PATH=$home:$PATH
}

# system_tool PROGRAM [PACKAGE] looks for a program. Only with CI=true does it install the Debian package.
system_tool() {
	command -v "$1" >/dev/null && return
	[ "${CI:-}" = true ] || { echo "install the package ${2:-$1}"; return 1; }
	locked "$cache/apt" sh -c 'apt-get update && apt-get install -y --no-install-recommends "$0"' "${2:-$1}" >"$work/apt.log" 2>&1 || { tail "$work/apt.log"; return 1; }
}

# promtool_of_debian puts promtool on the PATH. The Prometheus of conda-forge lacks it. The package is only unpacked,
# because its installation would start a server.
promtool_of_debian() {
	command -v promtool >/dev/null && return
	locked "$cache/apt" unpack_promtool && PATH=$PATH:$cache/promtool/usr/bin
}
unpack_promtool() (
	[ ! -f "$cache/promtool/installed.txt" ] || exit 0
	[ "${CI:-}" != true ] || apt-get update -qq || exit
	cd "$(mktemp -d -p "$work")" || exit
	# Since Debian 13, promtool has a package of its own.
	apt-get download -qq promtool 2>/dev/null || apt-get download -qq prometheus || exit
	dpkg-deb -x ./*.deb "$cache/promtool" && ls >"$cache/promtool/installed.txt"
)

# release COMMIT leaves the source and the program of a release in $old.
release() { locked "$cache/release" build_release "$1"; }
build_release() {
	old=$cache/$(go env GOVERSION)/focus-$1
	[ -x "$old/focus" ] || { release_source "$1" "$old" && go -C "$old" build -buildvcs=false -o focus ./cmd/focus; }
}

# release_source COMMIT FOLDER unpacks only the source.
release_source() { mkdir -p "$2" && git archive "$1" | tar -x -C "$2"; }
