#!/usr/bin/env bash
# build-image.sh FILE writes the files of the image for all tickets to a tar file. It needs
# Debian 12, javac, jq, and Node.js with npm in /usr.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/root
mkdir -p "$work/partial" "$root"/usr/{bin,sbin,lib/node_modules,lib64} "$root"/opt/{jars,verdaccio}
ln -s usr/{bin,sbin,lib,lib64} "$root"

apt-get -qq install --yes --download-only --no-install-recommends -o Debug::NoLocking=1 -o APT::Sandbox::User="$(id -un)" \
  -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o Dir::Cache::archives=. \
  bash dash coreutils grep hostname sed curl libstdc++6 gunicorn python3-{uvicorn,flask,fastapi} nginx mariadb-server \
  openjdk-17-jre-headless libspring-{context,aop,expression}-java liblogback-java libslf4j-java php8.2-cli supervisor \
  redis-server git make tini postgresql-15
for package in "$work"/*.deb; do
  dpkg --fsys-tarfile "$package" | tar -x -C "$root" --keep-directory-symlink --exclude=./usr/share/{doc,info,locale,man}
done
printf '%s\n' root:x:0:0::/:/bin/sh app:x:1000:1000::/tmp:/bin/sh >"$root/etc/passwd"
chroot "$root" python3 -m compileall -qq /usr/lib/python3.11 /usr/lib/python3 || true # only saves time

ln -s ../sbin/mariadbd "$root/usr/bin" # the PATH of the image lacks sbin
cp /usr/bin/node "$root/usr/bin"
cp -a /usr/lib/node_modules/npm "$root/usr/lib/node_modules"
ln -s ../lib/node_modules/npm/bin/npm-cli.js "$root/usr/bin/npm"
npm install --prefix="$root/opt/verdaccio" --ignore-scripts --no-audit --no-fund --loglevel=error verdaccio@5.1.6

# The tickets order-* need the failed assertion of implode, which Debian's 1.6-2.1+deb12u2 has fixed.
if grep -qa "can't be imploded" /usr/lib/*/libjq.so.1; then
  echo "warning: the jq of this machine does not crash, so order-children and order-stops will fail" >&2
fi
cp --dereference --parents /usr/bin/jq /usr/lib/*/lib{jq.so.1,onig.so.5} "$root"

ln -sr "$root"/usr/lib/jvm/java-17-*/bin/java "$root/usr/bin"
cp "$root"/usr/share/java/{spring3-{core,beans,context,aop,expression},logback-{core,classic},slf4j-api,commons-logging}.jar "$root/opt/jars"
sed -n '/^    import/,/^    }/s/^    //p' "$here/spring-start.txtar" >"$work/Shop.java"
javac -g --release 17 -cp "$root/opt/jars/*" -d "$root/opt/java" "$work/Shop.java"

tar -c -f "$1" -C "$root" --owner=0 --group=0 .
