# A fresh Debian 12, or the release named by DEBIAN_SUITE, for the scripts in this directory. Sourced after common.sh, in namespaces of their own for mounts and processes.

own_suite() (source /etc/os-release && echo "${VERSION_CODENAME:-sid}")

# The one that this machine uses.
debian_mirror() {
  apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' "Codename: $(own_suite)" 2>/dev/null | grep -m1 /debian/ || echo http://deb.debian.org/debian
}

# make_debian ROOT PACKAGE,...: makes it unless it is there, and mounts what programs in it need. Sets `root`.
make_debian() {
  root=$1
  local mirror own suite=${DEBIAN_SUITE:-bookworm}
  own=$(own_suite)
  mirror=$(debian_mirror)
  if [[ ! -e $root/etc/debian_version ]]; then
    say "making a Debian $suite in $root from $mirror"
    debootstrap --variant=minbase --include="$2" "$suite" "$root" "$mirror" >"$root.log" 2>&1 ||
      { tail -5 "$root.log" >&2; die "debootstrap failed"; }
    rm -f "$root.log"
  fi
  if [[ -e /etc/apt/sources.list.d/debian.sources ]]; then
    # The name of the keyring differs between releases, and apt finds Debian's keys without it.
    sed "s/$own/$suite/g; /^Signed-By: .*debian-archive-keyring/d" /etc/apt/sources.list.d/debian.sources >"$root/etc/apt/sources.list.d/debian.sources"
    : >"$root/etc/apt/sources.list"
  else
    echo "deb http://deb.debian.org/debian-security $suite-security main" >"$root/etc/apt/sources.list.d/security.list"
  fi
  # A root that is no mount point has no line in the mount table, and Java asks that for the disk of a directory.
  mount --bind "$root" "$root"
  cp /etc/resolv.conf "$root/etc/resolv.conf"
  mount -t proc proc "$root/proc"
  mount --rbind /dev "$root/dev"
  mount --rbind /sys "$root/sys"
  # As an installed Debian or a container has it; fusermount3 reads it for those who are not root.
  ln -sfn /proc/self/mounts "$root/etc/mtab"
  # For everybody, as udev makes it on an installed Debian.
  rm -f "$root/fuse" && mknod -m 666 "$root/fuse" c 10 229 && mount --bind "$root/fuse" "$root/dev/fuse"
}

# in_root USER COMMAND: as after a login, with nothing of this machine's environment but the proxies.
# The directory in `first_on_path` comes before the usual ones.
in_root() {
  local user=$1 home=/root; shift
  [[ $user == root ]] || home=/home/$user
  # shellcheck disable=SC2086
  chroot --userspec="$user" "$root" env -i $(env | grep -iE '^(https?|no)_proxy=' || true) \
    HOME="$home" USER="$user" TERM=dumb PATH="${first_on_path:+$first_on_path:}/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin" \
    bash -c "cd $home && $*"
}
