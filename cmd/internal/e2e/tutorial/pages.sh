# Follows the pages of a manual with today's program and package. The stages `tutorial` and `releases` share it.
build
need venv train examples/train/requirements.txt
need venv programs .ci/pins/programs.txt --no-deps
need venv peft .ci/pins/peft.txt --no-deps
mkdir "$work/bin"
ln -s "$focus" "$work/bin/focus"
export PATH=$work/bin:$cache/train/bin:$PATH PYTHONPATH=$PWD/python FOCUS=$focus OMP_NUM_THREADS=1

# guides SOURCE prints the pages after the tutorial. The guide to Go needs a module, and that to Tinker a server.
guides() (cd "$1" && printf '%s\n' docs/essentials.md docs/guides/*.md | grep -vE '/(go|tinker)\.md$')

# follow SOURCE PAGE [FLAG...] follows a page in an empty folder of $work that has its name.
follow() {
	local folder first=$work/bin packages=$PYTHONPATH
	folder=$work/$(basename "$2" .md)
	[ "$2" != docs/guides/programs.md ] || first=$cache/programs/bin
	# A page that does not import peft must work without it.
	! grep -q '^from peft import' "$1/$2" || packages+=:$(echo "$cache"/peft/lib/python3*/site-packages)
	mkdir "$folder" && PATH=$first:$PATH PYTHONPATH=$packages within "$folder" python "$e2e/tutorial/follow.py" "$1/$2" "${@:3}" >"$folder/printed"
}
