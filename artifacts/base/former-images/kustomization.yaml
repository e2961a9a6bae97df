# Lets overlays select the images by their names in the releases 28eaaf1 and 3dd5ff1,
# registry.example.io/coredump/PROGRAM. An image has only one name, but kustomize updates references
# to renamed objects after it has applied all overlays. references.yaml therefore declares images as
# references to the placeholders below, which are not part of the output:
#
# 1. An image that no overlay has changed gets the name of its FormerImage, which overlays for these
#    releases change.
# 2. If no overlay has changed that name either, FormerNameAndTag and FormerTag repeat this for
#    overlays that select one of the two names together with the former tag v0.1.0.
#    FormerTag2 to FormerTag8 do the same for the current name with the tags v0.2.0 to v0.8.0.
#    The image of notify, which is new in v0.2.0, begins with FormerTag2.
# 3. If no overlay has changed any of them, UnchangedImage restores the name of the image.
#
# kustomize runs these steps in the alphabetical order of their kinds.
#
# Anybody can register the former domain, so FormerImage has one below .example instead (RFC 6761).
# The overlays match it, because kustomize reads their names as regular expressions.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

# References apply only within a namespace.
namespace: coredump-system

resources:
- placeholders.yaml

configurations:
- references.yaml

patches:
- target: {kind: FormerImage, name: ".*/apiserver:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "registry.example/io/coredump/apiserver:v0.9.0"}]'
- target: {kind: FormerImage, name: ".*/gc:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "registry.example/io/coredump/gc:v0.9.0"}]'
- target: {kind: FormerImage, name: ".*/nodehandler:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "registry.example/io/coredump/nodehandler:v0.9.0"}]'
- target: {kind: FormerNameAndTag, name: ".*/apiserver:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "registry.example/io/coredump/apiserver:v0.1.0"}]'
- target: {kind: FormerNameAndTag, name: ".*/gc:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "registry.example/io/coredump/gc:v0.1.0"}]'
- target: {kind: FormerNameAndTag, name: ".*/nodehandler:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "registry.example/io/coredump/nodehandler:v0.1.0"}]'
- target: {kind: FormerTag, name: ".*/apiserver:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/apiserver:v0.1.0"}]'
- target: {kind: FormerTag, name: ".*/gc:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/gc:v0.1.0"}]'
- target: {kind: FormerTag, name: ".*/nodehandler:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/nodehandler:v0.1.0"}]'
- target: {kind: FormerTag2, name: ".*/apiserver:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/apiserver:v0.2.0"}]'
- target: {kind: FormerTag2, name: ".*/gc:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/gc:v0.2.0"}]'
- target: {kind: FormerTag2, name: ".*/nodehandler:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/nodehandler:v0.2.0"}]'
- target: {kind: FormerTag3, name: ".*/apiserver:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/apiserver:v0.3.0"}]'
- target: {kind: FormerTag3, name: ".*/gc:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/gc:v0.3.0"}]'
- target: {kind: FormerTag3, name: ".*/nodehandler:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/nodehandler:v0.3.0"}]'
- target: {kind: FormerTag4, name: ".*/apiserver:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/apiserver:v0.4.0"}]'
- target: {kind: FormerTag4, name: ".*/gc:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/gc:v0.4.0"}]'
- target: {kind: FormerTag4, name: ".*/nodehandler:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/nodehandler:v0.4.0"}]'
- target: {kind: FormerTag5, name: ".*/apiserver:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/apiserver:v0.5.0"}]'
- target: {kind: FormerTag5, name: ".*/gc:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/gc:v0.5.0"}]'
- target: {kind: FormerTag5, name: ".*/nodehandler:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/nodehandler:v0.5.0"}]'
- target: {kind: FormerTag6, name: ".*/apiserver:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/apiserver:v0.6.0"}]'
- target: {kind: FormerTag6, name: ".*/gc:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/gc:v0.6.0"}]'
- target: {kind: FormerTag6, name: ".*/nodehandler:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/nodehandler:v0.6.0"}]'
- target: {kind: FormerTag7, name: ".*/apiserver:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/apiserver:v0.7.0"}]'
- target: {kind: FormerTag7, name: ".*/gc:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/gc:v0.7.0"}]'
- target: {kind: FormerTag7, name: ".*/nodehandler:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/nodehandler:v0.7.0"}]'
- target: {kind: FormerTag8, name: ".*/apiserver:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/apiserver:v0.8.0"}]'
- target: {kind: FormerTag8, name: ".*/gc:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/gc:v0.8.0"}]'
- target: {kind: FormerTag8, name: ".*/nodehandler:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/nodehandler:v0.8.0"}]'
- target: {kind: UnchangedImage, name: ".*/apiserver:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/apiserver:v0.9.0"}]'
- target: {kind: UnchangedImage, name: ".*/gc:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/gc:v0.9.0"}]'
- target: {kind: UnchangedImage, name: ".*/nodehandler:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/nodehandler:v0.9.0"}]'
- target: {kind: FormerTag2, name: ".*/kubectl-coredump:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/kubectl-coredump:v0.2.0"}]'
- target: {kind: FormerTag3, name: ".*/kubectl-coredump:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/kubectl-coredump:v0.3.0"}]'
- target: {kind: FormerTag4, name: ".*/kubectl-coredump:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/kubectl-coredump:v0.4.0"}]'
- target: {kind: FormerTag5, name: ".*/kubectl-coredump:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/kubectl-coredump:v0.5.0"}]'
- target: {kind: FormerTag6, name: ".*/kubectl-coredump:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/kubectl-coredump:v0.6.0"}]'
- target: {kind: FormerTag7, name: ".*/kubectl-coredump:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/kubectl-coredump:v0.7.0"}]'
- target: {kind: FormerTag8, name: ".*/kubectl-coredump:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/kubectl-coredump:v0.8.0"}]'
- target: {kind: UnchangedImage, name: ".*/kubectl-coredump:.*"}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "coredump.invalid/kubectl-coredump:v0.9.0"}]'
