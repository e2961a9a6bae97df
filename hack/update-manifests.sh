#!/usr/bin/env bash
# Renders the manifests for kustomize from the Helm chart, and describes its values and presets.
# With an argument, it writes the files below that directory instead of artifacts.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
out=${1:-artifacts}
helm=$(hack/build-tools.sh helm)/helm

# render NAMESPACE TEMPLATE FILE [VALUE...]: renders a template without the parts for Helm.
# kustomize replaces the pods when a ConfigMap changes, so it needs no checksum. The manifests must
# work with the oldest supported version of Kubernetes.
render() {
  local namespace=$1 template=$2 file=$3
  shift 3
  mkdir -p "$(dirname "$out/$file")"
  {
    echo "# Generated from artifacts/helm/coredump/templates/$template by make update-manifests."
    "$helm" template coredump artifacts/helm/coredump --namespace="$namespace" --show-only="templates/$template" --kube-version=1.25.0 \
      --set=image.registry=coredump.invalid,store.url=s3://coredumps,tls.existingSecret=coredump-apiserver-tls "$@" |
      sed '/^$/d; /^# Source: /d; /checksum\/config/d; /helm\.sh\/hook/d'
  } >"$out/$file"
}

for name in apiserver apiservice gc networkpolicy nodehandler priorityclass roles; do
  render coredump-system "$name.yaml" "base/$name.yaml"
done
render coredump-system certificate.yaml overlays/cert-manager/certificate.yaml --set=tls.certManager=true
render coredump-system notify.yaml components/notify/notify.yaml --set='notify.alertmanagers={http://alertmanager.invalid:9093}'
render coredump-uninstall uninstall.yaml uninstall/uninstall.yaml

# The differences of each preset from the default values. Versions of Helm differ in empty lines.
compare() {
  "$helm" template coredump artifacts/helm/coredump --skip-tests --set=image.registry=coredump.invalid,store.url=s3://coredumps,tls.existingSecret=tls "$@" | sed '/^$/d; /checksum\/config/d'
}
mkdir -p "$out/helm/presets/rendered" "$out/helm/coredump/presets"
for preset in artifacts/helm/presets/*.yaml; do
  # A package contains only the directory of the chart.
  { echo "# Generated from $preset by make update-manifests."; cat "$preset"; } >"$out/helm/coredump/presets/$(basename "$preset")"
  diff <(compare) <(compare --values="$preset") | grep '^[<>]' >"$out/helm/presets/rendered/$(basename "$preset" .yaml).diff" || true
done

readme=$(sed '/^| value /,$d' artifacts/helm/coredump/README.md; go run ./hack/chartvalues <artifacts/helm/coredump/values.yaml)
cp LICENSE "$out/helm/coredump"
echo "$readme" >"$out/helm/coredump/README.md"
