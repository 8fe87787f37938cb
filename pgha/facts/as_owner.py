"""Shell functions that keep root from following a path that a service user controls.

The owner of a directory can replace everything below it with a link, even between two commands. So
commands for such a path run as this owner. A link then leads them only to files that the same user
can read or change anyway.
"""

# as_owner COMMAND... PATH runs a command as the user who controls PATH: the owner of the first
# directory above it that does not belong to root. PATH/ also counts the directory PATH itself.
# The definitions are one command, so that they can follow another one and its &&.
AS_OWNER = """{
owner_of() {
  local below="${1#/}"
  owner=root above=''
  while [ "$owner" = root ] && [ "$below" != "${below#*/}" ]; do
    above=$above/${below%%/*} below=${below#*/}
    if [ -e "$above" ] && ! [ -O "$above" ]; then
      [ "$above" = "${last_above-}" ] || last_above=$above last_owner=$(stat -L -c %U "$above")
      owner=$last_owner
    fi
    # The user who deploys can become root anyway.
    [ "$owner" != "${SUDO_USER-}" ] || owner=root
  done
}
become() {
  local uid gid
  uid=$(id "$1") && gid=${uid#*gid=} && uid=${uid#uid=} || return
  shift
  # runuser would also open a PAM session, and take twice as long.
  setpriv --reuid "${uid%%(*}" --regid "${gid%%(*}" --clear-groups "$@"
}
as_owner() {
  local path
  for path; do :; done
  # A directory that exists is changed by its owner: on NFS, root often may not (root_squash).
  case "$1 $2" in 'install -d') path=$path/ ;; esac
  owner_of "$path"
  if [ "$owner" = root ]; then "$@"; return; fi
  # This user cannot open a pipe of root by its name.
  case $* in */dev/stdin*) set -- sh -c 'cat | "$@"' sh "$@" ;; esac
  become "$owner" "$@" && return
  case $* in *install*)
    echo "HINT: $owner owns $above, so this ran as $owner. Check links and owners there." >&2 ;;
  esac
  return 1
}
} &&
"""
