#!/usr/bin/env bash
# Builds depbench for installing elsewhere, with completions, manual pages, experiments and playbooks:
#   dist/depbench-VERSION-ARCH.tar.gz   unpack anywhere, or into /usr/local with --strip-components=1
#   dist/depbench_VERSION_ARCH.deb      apt install ./dist/depbench_…
#   dist/depbench-VERSION-ARCH.sha256   their checksums
# Needs Rust, git and a C compiler (whose `ar` packs the .deb).
set -euo pipefail
cd "$(dirname "$0")/.."
source scripts/manual/copy.sh

# The release profile leaves many crates unoptimised to build sooner, and any other profile would inherit that. The compiler's last
# flag wins, so this one optimises them all. A folder of its own keeps the two builds from replacing each other.
build=(cargo build --release --locked --target-dir "${CARGO_TARGET_DIR:-target}/dist" --config 'build.rustflags=["-C", "opt-level=3"]')
"${build[@]}"
program=$("${build[@]}" --message-format=json 2>/dev/null |
    sed -n 's/.*"executable":"\([^"]*\/depbench\)".*/\1/p' | tail -1)
version=$("$program" --version | cut -d' ' -f2)
arch=$(uname -m)
name=depbench-$version-$arch

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tree=$work/$name
share=$tree/share
install -D "$program" "$tree/bin/depbench"
install -d "$share"/{bash-completion/completions,zsh/site-functions,fish/vendor_completions.d,depbench,doc/depbench}
"$program" completions bash >"$share/bash-completion/completions/depbench"
"$program" completions zsh >"$share/zsh/site-functions/_depbench"
"$program" completions fish >"$share/fish/vendor_completions.d/depbench.fish"
"$program" man "$share/man/man1" >/dev/null
gzip -9n "$share"/man/man1/*

manual=$share/doc/depbench
copy_manual "$manual"
mv "$manual"/{experiments,ansible} "$share/depbench"
ln -s ../../depbench/{experiments,ansible} "$manual"
# The pages of the experiments and the playbooks link back to the manual.
find "$manual" -mindepth 1 -maxdepth 1 ! -type l -exec ln -sr -t "$share/depbench" {} +

mkdir -p dist
packed=(tar --create --gzip --owner=0 --group=0 --numeric-owner --sort=name)
"${packed[@]}" --file "dist/$name.tar.gz" --directory "$work" "$name"

# A .deb is an `ar` archive of these three, in this order.
case $arch in
    x86_64) debian=amd64 ;;
    aarch64) debian=arm64 ;;
    *) debian=$arch ;;
esac
mkdir "$work/usr"
mv "$tree"/* "$work/usr"
mv "$work/usr/share/zsh/site-functions" "$work/usr/share/zsh/vendor-completions"
cp LICENSE-MIT "$work/usr/share/doc/depbench/copyright"
cat >"$work/control" <<CONTROL
Package: depbench
Version: $version
Architecture: $debian
Maintainer: the depbench project
Installed-Size: $(du -sk "$work/usr" | cut -f1)
Recommends: iproute2, iptables | nftables, e2fsprogs, openssh-client
Suggests: etcd-server, redis-server, zookeeper, ansible-core
Section: utils
Priority: optional
Description: fail-slow fault injection and benchmarking for quorum systems
 Starts a replicated system on this machine or on others, drives load, makes a
 node slow, proves that the fault took effect, and draws the figures.
CONTROL
echo 2.0 >"$work/debian-binary"
"${packed[@]}" --file "$work/control.tar.gz" --directory "$work" ./control
"${packed[@]}" --file "$work/data.tar.gz" --directory "$work" ./usr
deb=$PWD/dist/depbench_${version}_$debian.deb
rm -f "$deb"
(cd "$work" && ar rcD "$deb" debian-binary control.tar.gz data.tar.gz)
(cd dist && sha256sum "$name.tar.gz" "${deb##*/}" >"$name.sha256")
ls -l "dist/$name.tar.gz" "$deb"
