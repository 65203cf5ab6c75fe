# Shell functions that the launcher, verify and .ci/run share. Sourced, never run; needs $top, the top of the tree.

say() { printf '%s\n' "lockstep: $*" >&2; }
die() { say "$*"; exit 1; }

# Runs a command as root: as it is, through sudo, or not at all.
as_root() {
  if ((EUID == 0)); then "$@"
  elif command -v sudo >/dev/null; then sudo "$@"
  else die "this needs root: $* (no sudo here)"
  fi
}

# Adds to the array `missing` each Debian package whose probe fails: need PROBE PACKAGE
need() { $1 || missing+=("$2"); }
has() { command -v "$1" >/dev/null; }
has_javac() (find_java_with javac)
has_mvn() (has_javac && use_jdk && [[ $(cd / && mvn -B -v 2>/dev/null) =~ Apache\ Maven\ (3\.[1-9][0-9]|[4-9])\. ]])
has_node() { has npm && [[ $(node --version 2>/dev/null) =~ ^v([0-9]+) ]] && ((BASH_REMATCH[1] >= 26)); }
has_fusermount() { has fusermount3 || has fusermount; }
has_fio() { has fio; }
has_rsync() { has rsync; }
has_sqlite3() { has sqlite3; }
has_setfattr() { has setfattr; }
has_setcap() { has setcap || [[ -x /usr/sbin/setcap || -x /sbin/setcap ]]; }
has_git() { has git; }
has_make() { has make; }
has_filefrag() { has filefrag || [[ -x /usr/sbin/filefrag ]]; }

has_iptables() { has iptables || [[ -x /usr/sbin/iptables ]]; }
has_tc() { has tc || [[ -x /usr/sbin/tc || -x /sbin/tc ]]; }
has_mkfs_xfs() { has mkfs.xfs || [[ -x /usr/sbin/mkfs.xfs || -x /sbin/mkfs.xfs ]]; }
has_mkfs_btrfs() { has mkfs.btrfs || [[ -x /usr/sbin/mkfs.btrfs || -x /sbin/mkfs.btrfs ]]; }
has_libfaketime() { [[ -n $(ls /usr/lib{/*,64,}/faketime/libfaketimeMT.so.1 2>/dev/null) ]]; }
has_postgres() { compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null; }
has_gcc() { has gcc; }
has_libc_headers() { [[ -e /usr/include/dlfcn.h ]]; }

# Root mounts by itself, also from fstab: mount(8) finds mount.fuse.lockstep, and needs no mount.fuse.
need_mount_tools() { ((EUID == 0)) || need has_fusermount fuse3; }
need_backup_tools() { need "has restic" restic; need "has setpriv" util-linux; }
need_browser() { need "has chromium" chromium; }
need_test_tools() {
  need_backup_tools; need_browser; need has_fusermount fuse3
  need has_fio fio; need has_rsync rsync; need has_sqlite3 sqlite3; need has_setfattr attr; need has_git git
  need has_filefrag e2fsprogs; need has_make make; need "has xz" xz-utils; need "has python3" python3
  need "has setfacl" acl; need "has socat" socat; need "has vim" vim; need "has dpkg" dpkg; need has_setcap libcap2-bin; need has_libfaketime libfaketime
  # Other systems give these programs other names.
  ! has apt-get || need "test -x /usr/lib/cargo/bin/coreutils/sync" rust-coreutils
  # Faults of real processes: networks that are cut, disks that lose power, errors of disks by a preloaded shim.
  need has_iptables iptables; need has_tc iproute2; need has_mkfs_xfs xfsprogs; need has_gcc gcc; need has_libc_headers libc6-dev
  need has_mkfs_btrfs btrfs-progs; need "test -d /usr/include/fuse3" libfuse3-dev
}

# Puts SeaweedFS on the path, as an S3 server for the tests of backups. Debian has no package of it.
install_s3_server() {
  local prefix=${XDG_CACHE_HOME:-$HOME/.cache}/lockstep/seaweedfs
  export PATH=$PATH:$prefix/bin
  ! has weed || return 0
  has micromamba || die "please install SeaweedFS (weed), or micromamba, which gets it from conda-forge"
  say "installing from conda-forge into $prefix: seaweedfs"
  micromamba create -q -y -p "$prefix" -c conda-forge seaweedfs >&2 || die "micromamba could not install seaweedfs"
}

# Debian's package would make a database and start a server for it, unless a setting forbids that during the installation.
install_postgres() {
  ! has_postgres || return 0
  has apt-get || die "these tests need PostgreSQL where Debian has it: link its programs to /usr/lib/postgresql/VERSION/bin"
  local setting=/etc/postgresql-common/createcluster.d/lockstep.conf verdict=0
  echo 'create_main_cluster = false' | as_root install -D -m 644 /dev/stdin "$setting"
  (missing=(postgresql); install_missing) || verdict=1
  as_root rm "$setting"
  return "$verdict"
}

# These packages have the programs without their services. The server of Redis is the same file as redis-check-rdb.
need_databases() {
  need "test -x /usr/sbin/mariadbd" mariadb-server-core; need "has mariadb" mariadb-client-core
  need "has redis-check-rdb" redis-tools; need "has qemu-io" qemu-utils
}

# package_name dnf|pacman DEBIAN-PACKAGE: prints what that manager calls it.
package_name() {
  case $1:$2 in
    dnf:openjdk-*) echo java-25-openjdk-devel ;;
    pacman:openjdk-*) echo jdk25-openjdk ;;
    dnf:iproute2) echo iproute iproute-tc ;;
    dnf:iptables) echo iptables-nft ;;
    dnf:libc6-dev) echo glibc-devel ;;
    pacman:libc6-dev) echo glibc ;;
    dnf:libfuse3-dev) echo fuse3-devel ;;
    pacman:libfuse3-dev) echo fuse3 ;;
    dnf:mypy) echo python3-mypy ;;
    dnf:promtool) echo golang-github-prometheus ;;
    pacman:promtool) echo prometheus ;;
    dnf:python3-venv) echo python3 ;;
    pacman:python3 | pacman:python3-venv) echo python ;;
    dnf:shellcheck) echo ShellCheck ;;
    *:libcap2-bin) echo libcap ;;
    *:procps) echo procps-ng ;;
    *:qemu-utils) echo qemu-img ;;
    *:sqlite3) echo sqlite ;;
    *:xz-utils) echo xz ;;
    *) echo "$2" ;;
  esac
}

# Without apt, nothing is installed: this ends with the command that would install the packages in `missing`.
ask_for_missing() {
  local command package
  if has dnf; then command="dnf install"
  elif has pacman; then command="pacman -S --needed"
  else die "please install what Debian calls: ${missing[*]}"
  fi
  for package in "${missing[@]}"; do command+=" $(package_name "${command%% *}" "$package")"; done
  ((EUID == 0)) || command="sudo $command"
  die "packages are missing; install them, and try again: $command"
}

# Installs the packages in `missing`, and says which. Of "a | b", apt takes the first that it has.
install_missing() {
  ((${#missing[@]})) || return 0
  has apt-get || ask_for_missing
  say "installing with apt: ${missing[*]}"
  local quiet=(-qq -o DPkg::Lock::Timeout=300 -o Dpkg::Use-Pty=0)
  as_root apt-get "${quiet[@]}" update >&2 || say "apt-get update failed; trying with the lists that are there"
  as_root env DEBIAN_FRONTEND=noninteractive apt-get "${quiet[@]}" satisfy -y --no-install-recommends "${missing[@]}" >&2 ||
    die "apt-get could not install: ${missing[*]}"
  missing=()
  hash -r
}

# Java, Maven and Node.js go here if the system's packages are too old. All users can read it, and daemons may rely on it.
toolchain=/usr/local/lib/lockstep-toolchain
use_toolchain() { [[ ! -d $toolchain/bin ]] || PATH=$toolchain/bin:$PATH; }
use_toolchain

# link_tools PROGRAM...: puts only these on the path, and not the libraries' programs beside them.
link_tools() { as_root install -d "$toolchain/bin" && as_root ln -sf -t "$toolchain/bin" "$@" && use_toolchain; }

# from_conda_forge PACKAGE VERSION
from_conda_forge() (
  umask 022
  say "installing from conda-forge into $toolchain/$1: $1 $2"
  as_root "$(command -v micromamba)" create -y -p "$toolchain/$1" -c conda-forge "$1=$2" >/dev/null || die "micromamba could not install $1"
)

# conda-forge's JDK has a fixed list of certificate authorities. Debian's Java keeps one that follows the system's.
share_authorities() {
  local missing=() list=/etc/ssl/certs/java/cacerts
  has apt-get || return 0
  need "test -s $list" default-jre-headless; install_missing
  as_root ln -sf "$list" "$toolchain/openjdk/lib/jvm/lib/security/cacerts"
}

install_jdk() {
  ! has_javac || return 0
  local missing=(openjdk-25-jdk-headless)
  if has micromamba && [[ -z $(apt-cache madison "${missing[0]}" 2>/dev/null) ]]; then
    # The link comes last, so that an interrupted installation is not found, and is repeated.
    from_conda_forge openjdk 25 && share_authorities && as_root ln -sfn openjdk/lib/jvm "$toolchain/jdk"
  else
    (install_missing) || die "Lockstep needs a JDK 25: install one, such as Temurin, or install micromamba, which gets it from conda-forge"
  fi
}

# An older Maven fetches the right one, from the repository that its settings name.
install_maven() {
  ! has_mvn || return 0
  local missing=() version=3.10.3
  local sha512=7d3df2acfb4fd2a6e0e2bd19509e336484cc7c205e6c26bdba4cf5656a6513ee64d97e8de0350eb484b8e905c9b4b0058b9a14086293fed788599b593a3c16ff
  need "has mvn" maven; install_missing
  say "installing Maven $version into $toolchain/maven"
  (
    fetched=$(mktemp -d) && cd "$fetched" && use_jdk || exit
    trap 'rm -rf "$fetched"' EXIT
    MAVEN_OPTS="--sun-misc-unsafe-memory-access=allow ${MAVEN_OPTS:-}" mvn -B -q --strict-checksums org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy \
      -Dartifact="org.apache.maven:apache-maven:$version:tar.gz:bin" -DoutputDirectory=. >&2 || exit
    [[ $(sha512sum <"apache-maven-$version-bin.tar.gz") == "$sha512  -" ]] ||
      die "the archive of Maven has a wrong SHA-512; remove org/apache/maven/apache-maven from ~/.m2/repository, and try again"
    as_root install -d "$toolchain/maven" && as_root tar -xzf ./*.tar.gz --no-same-owner --strip-components=1 -C "$toolchain/maven"
  ) || die "could not fetch Maven $version: put Maven 3.10 or newer on the path"
  link_tools "$toolchain/maven/bin/mvn"
}

install_build_tools() { install_jdk && install_maven; }

install_nodejs() {
  ! has_node || return 0
  has micromamba || die "the console's checks need Node.js 26 with npm: install it, or install micromamba, which gets it from conda-forge"
  from_conda_forge nodejs 26 && link_tools "$toolchain"/nodejs/bin/{node,npm}
}

# Installs what checks and tests the page of the console, in the versions of its lock file.
install_page_tools() (
  cd "$top/console" && exec 5<package.json && flock 5 || exit
  ! cmp -s package-lock.json node_modules/.installed || exit 0
  say "installing with npm into console/node_modules"
  npm ci --no-audit --no-fund >&2 && cp package-lock.json node_modules/.installed
)

# The Java to run with, in `java`, and its version, in `java_version` and `java_major`: LOCKSTEP_JAVA, JAVA_HOME, the path, /usr/lib/jvm, the toolchain.
find_java() { find_java_with java; }

# After find_java: says so if it had to pass over JAVA_HOME.
warn_of_java_home() {
  [[ -z ${JAVA_HOME:-} || -n ${LOCKSTEP_JAVA:-} || $java -ef $JAVA_HOME/bin/java ]] ||
    say "warning: JAVA_HOME ($JAVA_HOME) holds no Java 25 or newer; using $java"
}

# The same as find_java, for a Java that can build, which Maven then finds in JAVA_HOME. The one on the path may be a newer JRE without a compiler.
use_jdk() {
  find_java_with javac || die "no JDK 25 or newer found; set JAVA_HOME"
  export JAVA_HOME=${java%/bin/java}
}

find_java_with() {
  local candidate release
  for candidate in "${LOCKSTEP_JAVA:-}" "${JAVA_HOME:+$JAVA_HOME/bin/java}" "$(command -v java || true)" /usr/lib/jvm/*/bin/java \
    "$toolchain/jdk/bin/java"; do
    [[ -n $candidate && -x $candidate ]] || continue
    candidate=$(readlink -f "$candidate")
    [[ -x ${candidate%java}$1 ]] || continue
    release=${candidate%/bin/java}/release
    [[ -r $release && $(<"$release") =~ JAVA_VERSION=\"(([0-9]+)[0-9.]*) ]] || continue
    java_version=${BASH_REMATCH[1]} java_major=${BASH_REMATCH[2]}
    ((java_major >= 25)) && { java=$candidate; return 0; }
  done
  return 1
}

# Puts the options in `jvm` into the file $1 and leaves `jvm` with its name only, so that the list of processes reads like
# `java @.../storage -jar .../lockstep.jar storage --data ...`. Where the file cannot be written, they stay as they are.
keep_options() {
  local file=$1 text there=
  printf -v text '"%s"\n' "${jvm[@]//\\/\\\\}"
  [[ ! -r $file ]] || IFS= read -r -d '' there <"$file" || true
  if [[ $there != "$text" ]]; then
    { mkdir -p "${file%/*}" && printf %s "$text" >"$file.$$" && mv -f "$file.$$" "$file"; } 2>/dev/null || return 0
  fi
  jvm=("@$file")
}

# Builds the product, with Maven's words in $top/target/build.log and a line for each module on the terminal.
maven_build() {
  local log=$top/target/build.log
  mkdir -p "$top/target"
  (use_jdk && cd "$top" && mvn -B -Pfast -Dproduct -pl repro,console,csi -am package) 2>&1 | tee "$log" | build_progress && return
  grep -E '^\[ERROR\]' "$log" | head -20 >&2
  die "the build failed; all of it is in $log"
}

build_progress() {
  awk '/^\[INFO\] Building Lockstep/ { sub(/^\[INFO\] Building /, ""); sub(/ +0\..*\[/, " ["); print "  building " $0; fflush() }
       /Downloaded from/ { if (++files % 100 == 0) { print "  " files " files fetched"; fflush() } }' >&2
}

# Prints what tells this build from others: a time, by which builds are ordered, and a digest of the sources. The time is that of the
# commit; with changed sources, or without git, that of the newest source.
build_stamp() (
  cd "$top"
  sources=(pom.xml ./*/pom.xml ./*/src/main)
  if [[ -e .git ]] && changes=$(git status --porcelain -- "${sources[@]}" 2>/dev/null) && [[ -z $changes ]]; then
    seconds=$(git log -1 --no-show-signature --format=%ct)
  else
    seconds=$(find "${sources[@]}" -type f -printf '%Ts\n' | sort -n | tail -1)
  fi
  digest=$(find "${sources[@]}" -type f -print0 | LC_ALL=C sort -z | xargs -0 sha256sum | sha256sum)
  echo "$(date -ud "@$seconds" +%Y%m%d.%H%M%S).${digest:0:8}"
)

# The jars that Maven packaged last, in `packaged`. A build for the tests of one module may have left out the last three.
find_packaged() {
  packaged=("$top"/tools/target/lib/*.jar "$top"/tools/target/lockstep.jar)
  [[ ! -e $top/repro/target/lockstep-repro.jar ]] || packaged+=("$top/repro/target/lockstep-repro.jar")
  [[ ! -e $top/console/target/lockstep-console.jar ]] || packaged+=("$top/console/target/lockstep-console.jar")
  [[ -e $top/csi/target/lockstep-csi.jar ]] || return 0
  local each
  for each in "$top"/csi/target/{lib/*,lockstep-csi}.jar; do [[ -e $top/tools/target/lib/${each##*/} ]] || packaged+=("$each"); done
}

# Puts what was built into a directory of its own, so that running processes keep the jars that they started with.
make_dist() {
  local target=$top/tools/target id dist jar packaged
  find_packaged
  if is_in_dist "$target/dist"; then
    build_stamp >"$target/stamp" && mv "$target/stamp" "$target/dist/lib/stamp"
    return
  fi
  id=dist-$(date +%s)-$$
  dist=$target/$id
  mkdir -p "$dist/lib" "$dist/native"
  for jar in "${packaged[@]}"; do
    case ${jar##*/} in
      # Ours are written anew by each build; those of others never change.
      lockstep*) cp "$jar" "$dist/lib/" ;;
      *) ln "$jar" "$dist/lib/" 2>/dev/null || cp "$jar" "$dist/lib/" ;;
    esac
  done
  unpack_native "$dist"
  upgrade_bytecode "$dist"/lib/picocli-*.jar
  build_stamp >"$dist/lib/stamp"
  : >"$dist/complete"
  ln -sfn "$id" "$target/dist.new" && mv -T "$target/dist.new" "$target/dist"
  # The last one may still be in use; older ones go.
  ls -1dt "$target"/dist-* | tail -n +3 | xargs -r rm -rf
}

# Whether the product in $1 is the jars that Maven packaged last, no more and no fewer. Equal classes make equal jars.
is_in_dist() {
  local jar packaged there=("$1"/lib/*.jar)
  find_packaged
  [[ -e $1/complete ]] && ((${#packaged[@]} == ${#there[@]})) || return 1
  for jar in "${packaged[@]}"; do
    [[ -e $1/lib/${jar##*/} && ${jar##*/} != lockstep* ]] || cmp -s "$jar" "$1/lib/${jar##*/}" || return 1
  done
}

# upgrade_bytecode JAR: makes a library of the product fit for the AOT caches. The jar may be a link to Maven's, so it is replaced.
upgrade_bytecode() (
  use_jdk
  "$java" -XX:TieredStopAtLevel=1 -cp "${1%/*}/lockstep.jar" io.lockstep.tools.cli.BytecodeUpgrade "$1" "$1.new"
  mv "$1.new" "$1"
)

# unpack_native PRODUCT [MACHINE]: libraries that would be unpacked into /tmp at each start, and stay there after a kill.
unpack_native() {
  local rocksdb=librocksdbjni-linux64.so netty=x86_64
  [[ ${2:-$(uname -m)} == aarch64 ]] && rocksdb=librocksdbjni-linux-aarch64.so netty=aarch_64
  (
    use_jdk
    cd "$1/native"
    "${java%java}jar" xf "$1"/lib/rocksdbjni-*.jar "$rocksdb"
    "${java%java}jar" xf "$1"/lib/netty-transport-native-epoll-*-linux-$netty.jar META-INF/native
    "${java%java}jar" xf "$1"/lib/netty-tcnative-boringssl-static-*-linux-$netty.jar META-INF/native
    "${java%java}jar" xf "$1"/lib/jffi-*-native.jar "jni/${2:-$(uname -m)}-Linux"
    mv META-INF/native/*.so jni/*/*.so . && rm -r META-INF jni
  ) || say "could not unpack the native libraries; each process will do it itself"
}

is_built() {
  [[ -e $top/tools/target/dist/complete && -e $top/tools/target/dist/lib/lockstep-repro.jar ]] || return 1
  [[ -e $top/tools/target/dist/lib/lockstep-console.jar && -e $top/tools/target/dist/lib/lockstep-csi.jar ]] || return 1
  [[ -e $top/pom.xml ]] || return 0
  local newer
  newer=$(cd "$top" && find pom.xml ./*/pom.xml ./*/src/main -newer tools/target/dist/complete -print -quit 2>/dev/null)
  [[ -z $newer ]]
}

is_simulation_built() {
  [[ -d $top/simulation/target/classes/io && -e $top/simulation/target/built ]] || return 1
  local newer
  newer=$(cd "$top" && find pom.xml {core,linux,wire,metadata,lockd,replication,storage,fs,mirror,simulation}/{pom.xml,src/main} \
    -newer simulation/target/built -print -quit 2>/dev/null)
  [[ -z $newer ]]
}

# The classes of the simulator, which are no part of the product, if they or what they stand on changed.
build_simulation() {
  is_simulation_built && return 0
  lock_build
  if ! is_simulation_built; then
    say "building the simulator"
    local stamp; stamp=$(mktemp "$top/target/stamp.XXXXXX")
    (use_jdk && cd "$top" && mvn -q -B -Pfast -Dproduct -pl simulation -am package) >&2 || die "the simulator cannot be built"
    # Sources that changed meanwhile are newer than what was made.
    mv "$stamp" "$top/simulation/target/built"
  fi
  exec 9>&-
}

# One build in this tree at a time, until file 9 is closed.
lock_build() {
  mkdir -p "$top/target"
  exec 9>"$top/target/build.lock"
  flock -n 9 || { say "waiting for another build in this tree"; flock -w 900 9 || die "another build holds $top/target/build.lock"; }
}

build_if_needed() {
  is_built && return 0
  install_build_tools
  lock_build
  if ! is_built; then
    say "building"
    local stamp; stamp=$(mktemp "$top/target/stamp.XXXXXX")
    maven_build
    make_dist
    # Sources that changed while the build ran are newer than what it made.
    touch -r "$stamp" "$top/tools/target/dist/complete"; rm -f "$stamp"
    say "built in ${SECONDS} s"
  fi
  exec 9>&-
}
