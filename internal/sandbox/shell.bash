# This file lets each new bash go on where the last one ended, through the state in /.focus/shell. It starts no other
# process, unless a command has started a job. Then this bash stays for the next command, because jobs cannot be saved.
# __focus_first is the first folder. __focus_env has the variables that this bash was started with, as quoted words,
# and __focus_env_names their names. __focus_answer is set in a rented sandbox, whose input is a pipe and no socket.
# It names the file for the exit code.

# These two are no functions, because declare would make local variables there.
__focus_load='{ __focus_reset; while __focus_read_part; do builtin eval "$__focus_text"; done </.focus/shell; __focus_start; } 2>/dev/null'
# The loop is one line, so that errors count the lines of the command, and an open quote shows nothing of this file.
# Only the command gets the output, which 29 keeps, because set -x and a trap on DEBUG would write there.
__focus_loop='while __focus_read_command; do {'
__focus_loop+=' builtin trap "$__focus_on_exit" EXIT; builtin trap "$__focus_on_error" ERR; __focus_begin && builtin :;'
__focus_loop+=' builtin eval -- "$__focus_text" </dev/null >&29 2>&29 29>&-;'
__focus_loop+=' __focus_end "$?" "$SHELLOPTS" "$BASHOPTS" && builtin :; builtin trap - DEBUG ERR RETURN; } 29>&1 &>/dev/null;'
__focus_loop+=' [[ $! && (-S /dev/stdin || ${__focus_answer-}) ]] || builtin exit "$__focus_status";'
__focus_loop+=' builtin eval "$__focus_script"; __focus_stay; done; builtin exit'

# A command can replace the trap on EXIT. So the state is also saved by exit, and before set -e ends the shell.
__focus_on_exit='{ __focus_code=$?; [[ ${__focus_saved-} ]] || __focus_end "$__focus_code" "$SHELLOPTS" "$BASHOPTS"; } 2>/dev/null'
__focus_on_error='{ __focus_fail "$?" "$SHELLOPTS" "$BASHOPTS"; } 2>/dev/null'

[[ -o posix ]] || exit() {
	{ __focus_end "${1-$?}" "$SHELLOPTS" "$BASHOPTS" && builtin :; } 2>/dev/null
	builtin exit "$@"
}

__focus_fail() {
	[[ -o errexit ]] || builtin return 0
	__focus_end "$@" || builtin :
	builtin set -e
}

# __focus_reset makes the state of a sandbox in which no command has run.
__focus_reset() {
	builtin cd -- "$__focus_first"
	builtin unset -v OLDPWD
	__focus_status=0 __focus_env_before=$__focus_env
}

# __focus_read_part reads the next part of the state. Each is parsed alone, so one that fails costs no other.
__focus_read_part() {
	IFS= builtin read -r -d '' __focus_text || [[ $__focus_text ]]
}

# __focus_start turns on what a terminal has: aliases, and a process group for each job, which kill %1 ends as a whole.
__focus_start() {
	__focus_dir=${__focus_dir-$PWD}
	[[ $__focus_env_before == "$__focus_env" ]] || __focus_change_env
	builtin shopt -s expand_aliases
	# The input is no socket if the init process is of release 0.3.0. At a time limit, that one kills only one group.
	[[ ! -S /dev/stdin && ! ${__focus_answer-} ]] || builtin set -m
	__focus_usual_set=$SHELLOPTS __focus_usual_shopt=$BASHOPTS
}

# __focus_change_env applies the difference between the variables of this start and of the last, such as those for a proxy.
__focus_change_env() {
	builtin eval "__focus_old=($__focus_env_before) __focus_new=($__focus_env)"
	for __focus_pair in "${__focus_old[@]}"; do
		__focus_name=${__focus_pair%%=*}
		if ! __focus_is_in "${__focus_new[@]}" && [[ $__focus_name=${!__focus_name} == "$__focus_pair" ]]; then
			builtin unset -v "$__focus_name"
		fi
	done
	for __focus_pair in "${__focus_new[@]}"; do
		__focus_is_in "${__focus_old[@]}" || builtin export "$__focus_pair"
	done
}

__focus_is_in() {
	for __focus_word; do
		[[ $__focus_word != "$__focus_pair" ]] || builtin return 0
	done
	builtin return 1
}

# __focus_read_command reads a command, which follows a line with its length.
__focus_read_command() {
	# A continue outside any loop of the last command has skipped its end. No input would come, so this bash ends.
	[[ ${__focus_saved-1} ]] || builtin return 1
	TMOUT= IFS= builtin read -r __focus_text && TMOUT= IFS= LC_ALL=C builtin read -r -N "$__focus_text" __focus_text
} 2>/dev/null

# __focus_enter goes to the folder of the last command. If that is gone, it goes to the first one, and fails.
__focus_enter() {
	builtin local OLDPWD
	[[ $PWD == "$__focus_dir" && $PWD -ef . ]] || builtin cd -- "$__focus_dir" || {
		builtin cd -- "$__focus_first" || builtin cd /
		builtin return 1
	}
}

# __focus_begin gives a command the folder, the options and the $? that the last one left.
__focus_begin() {
	__focus_enter || builtin printf 'bash: the folder %s is gone, so this command runs in %s\n' "$__focus_dir" "$PWD" >&29
	__focus_saved=
	builtin shopt -s expand_aliases
	builtin eval "${__focus_options-}"
	builtin return "$__focus_status"
}

# __focus_end saves the state, and returns its first argument. The arguments are $?, $SHELLOPTS and $BASHOPTS.
__focus_end() {
	builtin set +x
	[[ $BASHPID == "$$" ]] || builtin return "$1"
	builtin set +aekuv -B
	builtin shopt -u expand_aliases nocasematch
	__focus_saved=1 __focus_status=$1 __focus_dir=$PWD __focus_options=
	builtin export -n __focus_code
	if [[ $3 != "$__focus_usual_shopt" ]]; then
		__focus_options="builtin shopt -u ${__focus_usual_shopt//:/ }; builtin shopt -s ${3//:/ };"
	fi
	if [[ $2 != "$__focus_usual_set" ]]; then
		# set -e ends with its command. In a terminal it would close the shell at the next error.
		__focus_text=${2/errexit/}
		__focus_options+="builtin shopt -uo ${__focus_usual_set//:/ }; builtin shopt -so ${__focus_text//:/ }"
	fi
	[[ $PWD -ef . ]] || __focus_follow_move
	__focus_list_variables
	__focus_save >|/.focus/shell
	builtin return "$1"
}

# __focus_follow_move finds the new name of a folder that was moved while the shell was in it.
__focus_follow_move() {
	builtin local OLDPWD
	builtin cd -P . && [[ $PWD -ef . ]] && __focus_dir=$PWD
}

# __focus_save prints the state. A zero byte ends each part.
__focus_save() {
	builtin printf 'builtin unset -v %s; __focus_env_before=%q\n' "$__focus_env_names" "$__focus_env"
	builtin printf '__focus_dir=%q __focus_status=%q __focus_options=%q\n' "$__focus_dir" "$__focus_status" "$__focus_options"
	for ((__focus_index = ${#DIRSTACK[@]} - 1; __focus_index > 0; __focus_index--)); do
		builtin printf 'builtin pushd -n -- %q >/dev/null\n' "${DIRSTACK[__focus_index]}"
	done
	builtin umask -p
	# The list of names lacks those without a value, as after `declare -A counts` or `export NAME`.
	builtin declare -A
	builtin declare -x
	builtin declare -p "${__focus_all[@]}"
	# declare -A has also printed BASH_ALIASES, in which bash leaves those that were removed.
	builtin printf 'builtin unalias -a\n'
	builtin alias -p
	builtin unset -f exit __focus_{fail,reset,read_part,start,change_env,is_in,read_command,enter,begin,end,follow_move,save,list_variables,stay}
	# A function can have patterns that need extglob.
	builtin printf '\0builtin shopt -s extglob\0'
	builtin declare -f
	builtin printf '\0builtin shopt -u extglob\0'
}

# __focus_list_variables lists the variables, without those that bash itself keeps.
__focus_list_variables() {
	__focus_all=() __focus_names=()
	if builtin compgen -v >|/.focus/shell; then
		builtin mapfile -t __focus_names </.focus/shell
	else
		# A bash can be built without compgen. This way is dearer.
		for __focus_name in {A..Z} _ {a..z}; do
			builtin eval "__focus_names+=(\"\${!$__focus_name@}\")"
		done
	fi
	for __focus_name in "${__focus_names[@]}"; do
		case $__focus_name in
		_ | __focus_* | BASH | BASH_* | BASHOPTS | BASHPID | COMP_* | DIRSTACK | EPOCH* | EUID | FUNCNAME | GROUPS | HISTCMD | LINENO) ;;
		OPTIND | PIPESTATUS | PPID | PWD | RANDOM | SECONDS | SHELLOPTS | SHLVL | SRANDOM | UID) ;;
		*) __focus_all+=("$__focus_name") ;;
		esac
	done
}

# __focus_stay tells the init process the exit code, and waits for the next input, whose first line is for a new bash.
__focus_stay() {
	# A trap on EXIT runs at the end of the command that has set it, so that command ends the shell.
	__focus_text=$(builtin trap -p EXIT)
	[[ ! $__focus_text || $__focus_text == *__focus_end* ]] || builtin exit "$__focus_status"
	if [[ ${__focus_answer-} ]]; then
		builtin printf '%d\n' "$__focus_status" >|"$__focus_answer"
	else
		builtin printf %d "$__focus_status" >&0
	fi
	TMOUT= builtin read -r __focus_text
} 2>/dev/null
