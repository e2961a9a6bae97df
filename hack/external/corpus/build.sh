#!/usr/bin/env bash
# Writes the files of the image for test/corpus to DESTINATION/root.tar:
#
#   build.sh DESTINATION small      the packages in small.txt, for make e2e
#   build.sh DESTINATION all        also those in debian.txt and conda.yaml, for make corpus
#   build.sh DESTINATION runtimes   only .NET and runtimes.txt, for make e2e RUNTIMES=all
#
# The packages are unpacked, not installed, so none of their scripts runs. Call it through
# hack/build-tools.sh, which keeps the result.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
dest=$1
root=$dest/root

# debian FILE...: unpacks the packages that the files list, with all their dependencies.
debian() {
  local dir package packages
  mapfile -t packages < <(grep -hv '^#' "$@")
  mkdir -p "$dest/packages/partial"
  apt-get -qq install --yes --download-only --no-install-recommends -o Debug::NoLocking=1 -o APT::Sandbox::User="$(id -un)" \
    -o Dir::State::status=/dev/null -o Dir::Cache="$dest/packages" -o Dir::Cache::archives=. "${packages[@]}"
  for dir in bin sbin lib lib64; do
    mkdir -p "$root/usr/$dir"
    ln -s "usr/$dir" "$root/$dir"
  done
  for package in "$dest"/packages/*.deb; do
    dpkg --fsys-tarfile "$package" | tar -x -C "$root" --keep-directory-symlink --exclude=./usr/share/{doc,info,locale,man}
  done
  printf '%s\n' root:x:0:0::/:/bin/sh app:x:1000:1000::/tmp:/bin/sh nobody:x:65534:65534::/:/bin/sh >"$root/etc/passwd"
  printf '%s\n' root:x:0: app:x:1000: nogroup:x:65534: >"$root/etc/group"
}

# conda ARGUMENT...: installs packages in /opt/conda, with .NET among them, and compiles the
# programs in C# into /opt/app.
conda() {
  local conda=$root/opt/conda app=$root/opt/app source
  local dotnet=$conda/lib/dotnet
  micromamba create --quiet --yes --prefix="$conda" --relocate-prefix=/opt/conda "$@"
  mkdir "$app"
  for source in *.cs; do
    DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1 "$dotnet/dotnet" "$dotnet"/sdk/*/Roslyn/bincore/csc.dll -nologo -out:"$app/${source%.cs}.dll" \
      -r:"$(echo "$dotnet"/shared/Microsoft.NETCore.App/*/System.Private.CoreLib.dll)" "$source"
    echo '{"runtimeOptions":{"framework":{"name":"Microsoft.NETCore.App","version":"8.0.0"}}}' >"$app/${source%.cs}.runtimeconfig.json"
  done
  # The node imports the image in each run, so it contains nothing that only compilers need.
  rm -rf "${conda:?}"/{include,share,lib/*.a,lib/node_modules,lib/jvm/{jmods,lib/src.zip,lib/server/classes_*}} \
    "${dotnet:?}"/{sdk,packs,templates,shared/Microsoft.AspNetCore.App}
}

# applications: adds the programs that use frameworks and libraries to /opt/app.
applications() {
  local app=$root/opt/app
  "$root/opt/conda/bin/javac" -g -XDignore.symbol.file -Xlint:-removal -d "$app" App.java
  "$root/opt/conda/bin/javac" -g -proc:none -cp "$root/usr/share/java/*" -d "$app" Probe.java Shop.java Site.java
  gcc -O2 -s -shared -fPIC -idirafter "$root/usr/include" -o "$app/login.so" login.c
  g++ -O2 -g --sysroot="$root" -o "$app/stock" stock.cc -lglog -lyaml-cpp -Wl,--no-as-needed -l:libtcmalloc_minimal.so.4 -pthread
  strip -o "$app/stock-stripped" "$app/stock"
  npm install --prefix="$app" --ignore-scripts --no-audit --no-fund --loglevel=error express@4.21.2 fastify@4.28.1
  mkdir "$dest/router"
  cp router.go.txt "$dest/router/main.go"
  go -C "$dest/router" mod init example.com/router
  go -C "$dest/router" get github.com/go-chi/chi/v5@v5.1.0
  CGO_ENABLED=0 go -C "$dest/router" build -trimpath -ldflags='-s -w' -o "$app/router"
  rm -r "$dest/router"
}

if [ "$2" = small ]; then
  debian small.txt
elif [ "$2" = runtimes ]; then
  debian runtimes.txt
  conda --channel=conda-forge "$(grep -o 'dotnet-sdk=[0-9.]*' conda.yaml)"
else
  debian small.txt debian.txt
  (cd "$root"/usr/lib/*-linux-gnu && ln -s blas/libblas.so.3 lapack/liblapack.so.3 .) # as update-alternatives would
  rm -f "$root"/usr/lib/*/lib{LLVM,z3}* # large, and never loaded
  conda --file=conda.yaml
  applications
fi
tar -c -f "$dest/root.tar" -C "$root" --owner=0 --group=0 .
rm -rf "$root" "$dest/packages"
