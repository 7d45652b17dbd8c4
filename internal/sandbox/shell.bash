# Runs the command on the input, whose length is $1, between the loading and the saving of the state. $2 is the first folder.
# It starts no other process. Variables that bash itself keeps are left alone. Listing the names is the dearest
# part, so the state has those with which each bash starts.
__focus_names() {
	__focus_all=()
	for __focus_name in "${!A@}" "${!B@}" "${!C@}" "${!D@}" "${!E@}" "${!F@}" "${!G@}" "${!H@}" "${!I@}" "${!J@}" "${!K@}" "${!L@}" "${!M@}" \
		"${!N@}" "${!O@}" "${!P@}" "${!Q@}" "${!R@}" "${!S@}" "${!T@}" "${!U@}" "${!V@}" "${!W@}" "${!X@}" "${!Y@}" "${!Z@}" "${!_@}" \
		"${!a@}" "${!b@}" "${!c@}" "${!d@}" "${!e@}" "${!f@}" "${!g@}" "${!h@}" "${!i@}" "${!j@}" "${!k@}" "${!l@}" "${!m@}" \
		"${!n@}" "${!o@}" "${!p@}" "${!q@}" "${!r@}" "${!s@}" "${!t@}" "${!u@}" "${!v@}" "${!w@}" "${!x@}" "${!y@}" "${!z@}"; do
		case $__focus_name in
		_ | __focus_* | BASH | BASH_* | BASHOPTS | BASHPID | COMP_* | DIRSTACK | EPOCH* | EUID | FUNCNAME | GROUPS | HISTCMD | LINENO) ;;
		OPTIND | PIPESTATUS | PPID | PWD | RANDOM | SECONDS | SHELLOPTS | SHLVL | SRANDOM | UID) ;;
		*) __focus_all+=("$__focus_name") ;;
		esac
	done
}
__focus_save() {
	{ builtin set +eux; } 2>/dev/null
	{
		__focus_names
		builtin unset -f __focus_names __focus_save
		{
			builtin printf '__focus_given=%q\nunset -v $__focus_given\n' "$__focus_given"
			builtin printf 'builtin cd -- %q\n' "$PWD"
			builtin umask -p
			builtin declare -p "${__focus_all[@]}"
			builtin declare -f
		} >|/.focus/shell
	} 2>/dev/null
}
LC_ALL=C IFS= read -r -N "$1" __focus_command
exec </dev/null
cd -- "$2" 2>/dev/null
unset -v OLDPWD
set --
if [ -f /.focus/shell ]; then
	. /.focus/shell
else
	__focus_names
	__focus_given=${__focus_all[*]}
fi 2>/dev/null
trap '{ [[ ${__focus_status-} ]] || __focus_save; } 2>/dev/null' EXIT
eval "$__focus_command"
{ __focus_status=$?; __focus_save; } 2>/dev/null
builtin exit $__focus_status
