# Stores and removes the heap dumps and cores in the emptyDir that a pod names. The node handler
# then mounts the volumes of all pods, including their Secrets. If the kubelet has another
# --root-dir, patch the path of the volume pod-volumes.
#
# The search in heap dumps needs SETGID and SETUID, which capture-file removes from the base. In
# other modes, the list has them twice, which has no effect.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
- target: {kind: DaemonSet, name: coredump-nodehandler}
  patch: |
    - {op: add, path: /spec/template/spec/containers/0/args/0, value: --collect-volumes-from=/host/kubelet/pods}
    - {op: add, path: /spec/template/spec/containers/0/securityContext/capabilities/add/-, value: SETGID}
    - {op: add, path: /spec/template/spec/containers/0/securityContext/capabilities/add/-, value: SETUID}
    - {op: add, path: /spec/template/spec/containers/0/volumeMounts/-, value: {name: pod-volumes, mountPath: /host/kubelet/pods, mountPropagation: HostToContainer}}
    - {op: add, path: /spec/template/spec/volumes/-, value: {name: pod-volumes, hostPath: {path: /var/lib/kubelet/pods, type: DirectoryOrCreate}}}
