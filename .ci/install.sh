# Installs pinned tools into $cache. Call these with `need`.

uv_version=0.13.15

# uv ARG... runs the pinned uv.
uv() {
	if [[ $("$cache/uv/bin/uv" --version 2>/dev/null) != "uv $uv_version"* ]]; then
		python3 -m venv "$cache/uv" && "$cache/uv/bin/pip" install -q --disable-pip-version-check "uv==$uv_version" || return
	fi
	UV_HTTP_TIMEOUT=600 UV_PYTHON_DOWNLOADS=never "$cache/uv/bin/uv" "$@"
}

# venv NAME REQUIREMENTS [FLAG...] installs into the Python environment $cache/NAME, and removes
# nothing from it. The flags are for `uv pip install`. $PYTHON is the interpreter of a new one.
venv() {
	local home=$cache/$1
	cmp -s "$2" "$home/installed.txt" && [ -x "$home/bin/python" ] && return
	[ -x "$home/bin/python" ] || uv venv -q --seed --allow-existing -p "$(command -v "${PYTHON:-python3}" || echo "$PYTHON")" "$home" || return
	uv pip install -q -p "$home/bin/python" -r "$2" "${@:3}" && cp "$2" "$home/installed.txt"
}

# conda_tool NAME=VERSION puts the programs of a package of conda-forge at the end of the PATH.
# They are in $cache/conda/NAME-VERSION/bin.
conda_tool() {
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
	{ apt-get update && apt-get install -y --no-install-recommends "${2:-$1}"; } >"$work/apt.log" 2>&1 || { tail "$work/apt.log"; return 1; }
}
