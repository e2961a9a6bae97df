# Template of the manifest for an index of krew
# (https://krew.sigs.k8s.io/docs/developer-guide/plugin-manifest/). hack/krew.sh creates the
# archives, and inserts their version, URLs and checksums.
apiVersion: krew.googlecontainertools.github.com/v1alpha2
kind: Plugin
metadata:
  name: coredump
spec:
  version: v0.0.0
  shortDescription: Show why pods fail, and debug their core dumps
  description: |
    Shows what fails in a namespace, each cause before its consequences. That needs only the role view, and nothing
    installed in the cluster:
      kubectl coredump info -n NAMESPACE
    Once coredump is installed in the cluster, it also explains the exits, OOM kills and segmentation faults of deleted
    pods, checks rollouts for new crashes, and opens core dumps in a debugger. It needs no access to nodes.
  caveats: |
    Try it now, with nothing installed in the cluster:
      kubectl coredump info -n NAMESPACE
    Stored crashes and core dumps need the API coredump.example.io in the cluster. To download a core, you need the
    ClusterRole coredump-downloader.
    To complete the names of dumps (not on Windows), copy a second program to your PATH:
      cp "${KREW_ROOT:-$HOME/.krew}"/store/coredump/*/kubectl_complete-coredump "${KREW_ROOT:-$HOME/.krew}"/bin/
  platforms:
  - selector: {matchLabels: {os: linux, arch: amd64}}
    uri: https://coredump.invalid/v0.0.0/kubectl-coredump-linux-amd64.tar.gz
    sha256: "0000000000000000000000000000000000000000000000000000000000000000"
    bin: kubectl-coredump
  - selector: {matchLabels: {os: linux, arch: arm64}}
    uri: https://coredump.invalid/v0.0.0/kubectl-coredump-linux-arm64.tar.gz
    sha256: "0000000000000000000000000000000000000000000000000000000000000000"
    bin: kubectl-coredump
  - selector: {matchLabels: {os: darwin, arch: amd64}}
    uri: https://coredump.invalid/v0.0.0/kubectl-coredump-darwin-amd64.tar.gz
    sha256: "0000000000000000000000000000000000000000000000000000000000000000"
    bin: kubectl-coredump
  - selector: {matchLabels: {os: darwin, arch: arm64}}
    uri: https://coredump.invalid/v0.0.0/kubectl-coredump-darwin-arm64.tar.gz
    sha256: "0000000000000000000000000000000000000000000000000000000000000000"
    bin: kubectl-coredump
  - selector: {matchLabels: {os: windows, arch: amd64}}
    uri: https://coredump.invalid/v0.0.0/kubectl-coredump-windows-amd64.tar.gz
    sha256: "0000000000000000000000000000000000000000000000000000000000000000"
    bin: kubectl-coredump.exe
