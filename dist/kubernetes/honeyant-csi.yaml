# Honeyant's CSI driver. Each node needs the daemon, and the colony at /srv/colony.
# If no registry has the image, run on each node:
#   ctr -n k8s.io images import honeyant-csi.tar
# For other paths, see: honeyant help kubernetes
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: honeyant
spec:
  attachRequired: false
  # The driver renews a mount that has died, so that a restart of the container helps.
  requiresRepublish: true
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: honeyant
provisioner: honeyant
allowVolumeExpansion: true
---
apiVersion: v1
kind: Namespace
metadata:
  name: honeyant
  labels:
    pod-security.kubernetes.io/enforce: privileged
---
# GKE admits the system's priority classes only in a namespace that has a quota for them.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: critical-pods
  namespace: honeyant
spec:
  hard: {pods: 100k}
  scopeSelector:
    matchExpressions:
      - {scopeName: PriorityClass, operator: In, values: [system-node-critical, system-cluster-critical]}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: node
  namespace: honeyant
spec:
  selector:
    matchLabels: {app: honeyant-csi-node}
  template:
    metadata:
      labels: {app: honeyant-csi-node}
    spec:
      automountServiceAccountToken: false
      hostNetwork: true # it listens on no port, and need not wait for the pod network
      priorityClassName: system-node-critical
      tolerations:
        - operator: Exists
      containers:
        - name: driver
          image: "@IMAGE@"
          imagePullPolicy: IfNotPresent
          args: [node, --mount=/srv/colony, --dir=/var/lib/honeyant, --socket=/var/lib/kubelet/plugins_registry/honeyant.sock, --node=$(NODE)]
          env:
            - name: NODE
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
          securityContext: {privileged: true}
          resources:
            requests: {cpu: 10m, memory: 32Mi}
          volumeMounts:
            - {name: colony, mountPath: /srv, mountPropagation: HostToContainer}
            - {name: daemon, mountPath: /var/lib/honeyant, readOnly: true}
            - {name: registry, mountPath: /var/lib/kubelet/plugins_registry}
            - {name: pods, mountPath: /var/lib/kubelet/pods, mountPropagation: Bidirectional}
      volumes:
        # The directory above the mount point, so that a new mount arrives too.
        - {name: colony, hostPath: {path: /srv, type: Directory}}
        - {name: daemon, hostPath: {path: /var/lib/honeyant, type: Directory}}
        - {name: registry, hostPath: {path: /var/lib/kubelet/plugins_registry, type: Directory}}
        - {name: pods, hostPath: {path: /var/lib/kubelet/pods, type: Directory}}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: controller
  namespace: honeyant
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: honeyant-csi
rules:
  - {apiGroups: [""], resources: [persistentvolumes], verbs: [get, list, watch, create, patch, delete]}
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [list, watch]}
  - {apiGroups: [""], resources: [persistentvolumeclaims/status], verbs: [patch]}
  - {apiGroups: [""], resources: [events], verbs: [create]}
  - {apiGroups: [storage.k8s.io], resources: [storageclasses], verbs: [get]}
  - {apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshots], verbs: [get]}
  - {apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshotcontents], verbs: [get, list, watch, patch]}
  - {apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshotcontents/status], verbs: [patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: honeyant-csi
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: honeyant-csi}
subjects:
  - {kind: ServiceAccount, name: controller, namespace: honeyant}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: controller
  namespace: honeyant
rules:
  - {apiGroups: [apps], resources: [daemonsets], resourceNames: [daemon, node], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: controller
  namespace: honeyant
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: controller}
subjects:
  - {kind: ServiceAccount, name: controller, namespace: honeyant}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: controller
  namespace: honeyant
spec:
  selector:
    matchLabels: {app: honeyant-csi-controller}
  template:
    metadata:
      labels: {app: honeyant-csi-controller}
    spec:
      serviceAccountName: controller
      hostNetwork: true
      priorityClassName: system-cluster-critical
      tolerations:
        - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 10}
        - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 10}
      containers:
        - name: driver
          image: "@IMAGE@"
          imagePullPolicy: IfNotPresent
          args: [controller, --mount=/srv/colony, --dir=/var/lib/honeyant]
          resources:
            requests: {cpu: 10m, memory: 32Mi}
          volumeMounts:
            - {name: daemon, mountPath: /var/lib/honeyant, readOnly: true}
      volumes:
        - {name: daemon, hostPath: {path: /var/lib/honeyant, type: Directory}}
