# shellcheck shell=bash
# The keeper of a mount (P17). It holds the connection to the kernel and the state memory, and starts a successor with both when the
# mount's process has ended. Keeper.java starts it, and says what it reads.
#
# usage: SERVER_PID DEVICE_FDS MEMORY_FD ABORT_FILE PROGRAM ARGUMENT...
#   DEVICE_FDS  that of the connection and those of its SyncDevice, with blanks between them
#   PROGRAM     words for env(1), with tabs between them
server=$1 devices=$2 memory=$3 abort=$4 program=$5
shift 5
arguments=("$@")
unset LOCKSTEP_KEEPER
cd /

# Time is counted in ticks, because the shell's clock jumps with the date.
readonly tick_s=0.1 ticks_max=300 starts_max=3 steady_ticks=600
now=0 served_at=0 steady_at=0 starts=0 successor='' successor_program='' started_at=0

# The JVM has passed on its sockets and files, too.
for fd in "/proc/$$/fd/"*; do
  fd=${fd##*/}
  [[ " 0 1 2 $devices $memory " == *" $fd "* ]] || exec {fd}>&-
done
exec 0<> <(:) {silence}<> <(:)
# So the end of the mount namespace, which unmounts, comes after the end of the connections.
exec {namespace}<"/proc/$$/ns/mnt"
# Opened now, so that it never aborts a later connection of the same number.
[[ -w $abort ]] || abort=/dev/null
exec {aborter}>"$abort"

# A killed process may stay a zombie until its successor answers the kernel.
lives() {
  local stat
  read -r stat <"/proc/$1/stat" && [[ ${stat##*) } != [ZX]* ]]
} 2>/dev/null

start() {
  local words
  IFS=$'\t' read -ra words <<<"$1"
  env "${words[@]}" "${arguments[@]}" </dev/null {silence}>&- {namespace}<&- {aborter}>&- &
  successor=$! successor_program=$1 started_at=$now
  disown
}

listen() {
  local kind rest
  while read -t 0 && read -r kind rest; do
    if [[ $kind == serving && $rest == "$successor" ]]; then
      server=$successor program=$successor_program successor='' served_at=$now steady_at=$((now + steady_ticks))
    elif [[ $kind == waiting && $rest == "$successor" ]]; then
      served_at=$now started_at=$now
    elif [[ $kind == upgrade && -z $successor ]]; then
      starts=0
      start "$rest"
    fi
  done
}

dismiss() {
  [[ -z $successor ]] || kill -KILL "$successor" 2>/dev/null
  successor=''
}

ending=''
trap 'ending=1' TERM
trap : PIPE
printf lockstep-keeper >"/proc/$$/comm"

while read -rt "$tick_s" -u "$silence"; listen; [[ -z $ending ]]; do
  now=$((now + 1))
  if [[ -n $successor ]] && ! lives "$successor"; then dismiss; fi
  # Once the server has given way, even a slow successor is further than a new one would be.
  if lives "$server" && ((now - started_at > ticks_max)); then dismiss; fi
  if lives "$server"; then
    served_at=$now
    ((now < steady_at)) || starts=0
  elif ((now - served_at > ticks_max)) || [[ -z $successor && $starts == "$starts_max" ]]; then
    echo "lockstep: no process has taken the place of $server: programs on ${arguments[-1]} get errors until it is mounted again" >&2
    break
  elif [[ -z $successor ]]; then
    starts=$((starts + 1))
    start "$program"
  fi
done
dismiss

# The sender of SIGTERM may not know the server, which may have taken over just now.
if lives "$server"; then kill -TERM "$server"; fi
for ((tick = 0; tick < ticks_max; tick++)); do
  lives "$server" || break
  read -rt "$tick_s" -u "$silence"
done
echo 1 >&"$aborter"
