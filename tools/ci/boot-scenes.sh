# shellcheck shell=bash
# What the machines of tools/ci/boot go through. Each has a line in fstab, and a service that saves files there.
# Machine 1 has every option in that line, machine 2 a second disk, and machine 3 another directory and a mount with handover.
: "${out:?}"

synced_count() { wc -l <"$out/$1/synced"; }
has_synced_more() { (($(synced_count "$1") > $2)); }
await_writers() { local n; for n; do await 400 has_synced_more "$n" "$(synced_count "$n")"; done; }
mount_waits() { on "$1" 'systemctl is-active music.mount | grep -qx activating; pgrep -f "^java.* mount " >/dev/null'; }

# isolate on|off: whether the machines can reach only this script, and not each other.
isolate() { local n; for n in 1 2 3; do bridge link set dev "tap$n" isolated "$1"; done; }

# enrol MACHINE COMMAND OPTIONS: runs init or join, and writes the line of fstab.
enrol() {
  : >"$out/$1/synced"
  on "$1" "$2" | tee "$out/$1/said"
  on "$1" "echo 10.0.0.1,10.0.0.2,10.0.0.3:/demo /music lockstep _netdev,nofail,wait=2min,$3 0 0 >>/etc/fstab; systemctl --no-reload enable writer"
  on "$1" "sync /etc/fstab /etc/systemd/system/music.mount.wants"
}

follow_advice() {
  local advice
  advice=$(sed -n 's/.*to start at boot: //p' "$out/$1/said")
  [[ -n $advice ]] || fail "machine $1 does not say how to start at boot"
  on "$1" "$advice"
  on "$1" systemctl start --no-block music.mount
}

set_up() {
  local n enabling=() join secret=secret-file=/root/.lockstep/machine/secret
  step "three machines make a cluster"
  power_on 1 2 3
  enrol 1 'lockstep cluster init --listen 10.0.0.1' "bg,fg,x-systemd.mount-timeout=infinity,x-systemd.after=lockstep-storage.service,$secret"
  join=$(grep '^lockstep join' "$out/1/said")
  enrol 2 "mkdir /srv/a /srv/b; $join --disk /srv/a --disk /srv/b" "bg,$secret"
  enrol 3 "$join --dir /srv/machine" bg,handover,secret-file=/srv/machine/secret
  for n in 1 2 3; do follow_advice $n & enabling+=($!); done
  for n in "${enabling[@]}"; do wait "$n"; done
  await_writers 1 2 3
}

boot_alone() {
  step "all lose power, and one boots alone: its service waits, and its boot does not"
  cut_power 1 2 3
  power_on 3
  await 60 on 3 systemctl is-active multi-user.target
  sleep 70
  on 3 'systemctl list-jobs | grep "writer.service *start *waiting"'
  step "the others follow"
  power_on 2 1
  await_writers 1 2 3
}

remount() {
  step "the line of fstab is remounted, both ways"
  on 2 'systemctl stop writer; mount -o remount,ro /music; touch /music/new 2>&1 | grep Read-only'
  on 2 'mount -o remount,rw /music; systemctl start writer'
  await_writers 2
}

stop_and_start() {
  step "systemd mounts again what cluster stop has unmounted"
  on 1 'lockstep mount demo /by-hand --wait 2min; lockstep cluster stop; ! grep -e fuse.lockstep -e fuseblk.lockstep /proc/mounts'
  on 1 'systemctl start lockstep-master lockstep-storage'
  await_writers 1
  on 1 'ls -d /by-hand/machine1-*; systemctl status music.mount | grep -q java'
}

reboot_one() {
  step "machine $1 reboots, and the others go on"
  shut_down "$1"
  await_writers 2
  power_on "$1"
  await_writers "$1"
}

reboot_with_unsynced_bytes() {
  await 60 on 1 systemctl is-active lockstep-shutdown
  on 1 'systemd-run -p Type=notify -p NotifyAccess=all boot-guest scribble'
  reboot_one 1
  on 2 'grep -x first,last /music/scribbled' || fail "the shutdown has lost bytes of a mount outside fstab"
}

reboot_all() {
  step "all reboot at once"
  shut_down 1 2 3
  power_on 1 2 3
  await_writers 1 2 3
}

check_files() {
  cat "$out"/?/synced >"$out/2/expected"
  on 2 boot-guest check
  step "all $(wc -l <"$out/2/expected") synced files are whole"
}

shut_down_alone() {
  step "a machine shuts down while its cluster is away, and a service waits for it"
  on 2 'systemd-run -p Type=notify -p NotifyAccess=all -p RequiresMountsFor=/music boot-guest linger'
  isolate on
  sleep 10
  shut_down 2
}

stop_waiting() {
  step "a mount that waits ends with its unit, and with a shutdown"
  power_on 2
  # As on a client, it has no daemon to wait for.
  on 2 'systemctl stop "lockstep-*"'
  await 60 mount_waits 2
  on 2 'timeout 30 systemctl stop music.mount'
  await 20 on 2 '! pgrep java'
  on 2 'systemctl start --no-block music.mount'
  await 60 mount_waits 2
  shut_down 2
}

come_back() {
  step "that machine boots, and finds its cluster again"
  isolate off
  power_on 2
  await_writers 1 2 3
  on 2 'grep "the machine shuts down" ~/.lockstep/mounts/*.log' || fail "INCONCLUSIVE: no call waited during the shutdown"
}

all_scenes() {
  set_up
  boot_alone
  remount
  stop_and_start
  reboot_with_unsynced_bytes
  shut_down_alone
  stop_waiting
  come_back
  reboot_one 3
  reboot_all
  check_files
  ! grep -a 'ordering cycle' "$out"/?/console.log || fail "the units wait for each other"
}
