# This part of serve.bash has the calls for files. They follow files_linux.go and list_linux.go of package initproc.

exists() { [[ -e $1 || -L $1 ]]; }

# make_room removes what is at a path, and makes the folders above it.
make_room() {
	[[ -d ${1%/*}/ ]] || must "$bin/mkdir" -p -- "${1%/*}/"
	! exists "$1" || must "$bin/rm" -rf -- "$1"
}

put_folder() {
	[[ ! -d $1 ]] || return 0
	make_room "$1"
	must "$bin/mkdir" -m "$2" -- "$1"
}

put_link() {
	make_room "$1"
	must "$bin/ln" -s -- "$2" "$1"
}

# write appends to a file. The second argument is a format of printf.
write() { printf -- "$2" >>"$1" || fail refused; }

get() {
	[[ -f $1 ]] || fail not-exist "$1: no such file"
	must "$bin/head" -c "$2" -- "$1"
}

move() {
	make_room "$2"
	must "$bin/mv" -f -- "$1" "$2"
}

# find_below adds paths with all below them to the lists, under the index of their pattern.
find_below() {
	local index=$1 path
	shift
	for path; do
		exists "$path" && [[ ! ${seen[$path]} ]] || continue
		seen[$path]=1
		((${#paths[@]} < 50000)) || fail too-large "more than 50000 files at ${path%/*}"
		paths+=("$path")
		printf '%s\0' "$index" "$path"
		if [[ -L $path ]]; then
			links+=("$path")
		elif [[ -d $path ]]; then
			find_below "$index" "${path%/}"/*
		elif [[ -f $path && $path != */__pycache__/* ]]; then
			plain+=("$path")
		fi
	done
}

find_programs() {
	local index=$1 path
	shift
	for path; do
		if [[ -L $path || ! -d $path && -x $path ]]; then find_below "$index" "$path"; fi
	done
}

# in_batches runs a program on the list in batch. A file that a process has removed meanwhile is no error.
in_batches() {
	local at
	for ((at = 0; at < ${#batch[@]}; at += 500)); do
		"$@" -- "${batch[@]:at:500}"
		(($? <= 1)) || fail broken "$1 has failed"
	done
}

# describe_found prints three more sections about the paths. An empty field ends each.
describe_found() {
	local path
	printf '\0'
	for path in "${links[@]}"; do
		cd -P -- "${path%/*}/" || continue
		printf '%s\0' "$path" "$PWD"
		"$bin/readlink" -- "$path"
		printf '\n\0'
	done
	printf '\0'
	batch=("${paths[@]}")
	in_batches "$bin/stat" -c '%f %s %Z %n//'
	printf '\0'
	batch=("${plain[@]}")
	# A sparse file can have any size, so the time for reading is limited.
	ulimit -S -t 120
	in_batches "$bin/sha256sum"
}
