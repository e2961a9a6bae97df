# Settings of the kubelet that stop the node handler, which has the priority 100000000, after other
# pods. See https://kubernetes.io/docs/concepts/cluster-administration/node-shutdown/.
#
# The kubelet refuses to start if it has both this list and one of the two older periods, which some
# platforms such as EKS set.
shutdownGracePeriod: 0s
shutdownGracePeriodCriticalPods: 0s
shutdownGracePeriodByPodPriority:
- {priority: 0, shutdownGracePeriodSeconds: 30}
- {priority: 100000000, shutdownGracePeriodSeconds: 90}
- {priority: 2000000000, shutdownGracePeriodSeconds: 30}
