# kustomization.yaml explains these settings.
images:
- {kind: FormerImage, path: metadata/name}
- {kind: FormerNameAndTag, path: metadata/name}
- {kind: FormerTag, path: metadata/name}
- {kind: FormerTag2, path: metadata/name}
- {kind: FormerTag3, path: metadata/name}
- {kind: FormerTag4, path: metadata/name}
- {kind: FormerTag5, path: metadata/name}
- {kind: FormerTag6, path: metadata/name}
- {kind: FormerTag7, path: metadata/name}
- {kind: FormerTag8, path: metadata/name}
- {kind: UnchangedImage, path: metadata/name}
nameReference:
- kind: FormerImage
  fieldSpecs: &images
  - {path: spec/template/spec/containers/image}
  - {path: spec/template/spec/initContainers/image}
  - {path: spec/jobTemplate/spec/template/spec/containers/image}
- kind: FormerNameAndTag
  fieldSpecs: *images
- kind: FormerTag
  fieldSpecs: *images
- kind: FormerTag2
  fieldSpecs: *images
- kind: FormerTag3
  fieldSpecs: *images
- kind: FormerTag4
  fieldSpecs: *images
- kind: FormerTag5
  fieldSpecs: *images
- kind: FormerTag6
  fieldSpecs: *images
- kind: FormerTag7
  fieldSpecs: *images
- kind: FormerTag8
  fieldSpecs: *images
- kind: UnchangedImage
  fieldSpecs: *images
