# SPDX-License-Identifier: Apache-2.0
#
# A three-node cluster with TLS and users. Set the StatefulSet's image to the name in your registry, then run:
#
#   deploy/create-secrets.sh kubernetes NAMESPACE
#   kubectl apply --namespace NAMESPACE -f deploy/kubernetes.yaml
#
# docs/operate/containers.md has a production checklist, and the steps for a cluster that runs without TLS.

apiVersion: v1
kind: ConfigMap
metadata:
  name: belfry
  labels: {app.kubernetes.io/name: belfry}
data:
  belfry.toml: |
    # conf/belfry.toml documents every setting.
    [listen]
    grpc = "0.0.0.0:7450"
    peer = "0.0.0.0:7451"
    metrics = "0.0.0.0:7453"
    web = "0.0.0.0:7454"

    [io]
    # The pod has no CPU limit, so the default would be one thread per CPU of the machine.
    threads = 2

    [cluster]
    seeds = ["belfry-nodes:7451"]
    # The initial storage nodes for replay topics. Do not change this list when you scale the StatefulSet.
    nodes = ["belfry-0", "belfry-1", "belfry-2"]

    [security]
    password_file = "/etc/belfry-logins/passwords"
    metrics_token_file = "/etc/belfry-logins/metrics-token"

    [security.tls]
    cert = "/etc/belfry-tls/tls.crt"
    key = "/etc/belfry-tls/tls.key"

    [security.peer_tls]
    cert = "/etc/belfry-peer-tls/tls.crt"
    key = "/etc/belfry-peer-tls/tls.key"
    ca = "/etc/belfry-peer-tls/ca.crt"

    [[users]]
    name = "admin"
    publish = [">"]
    subscribe = [">"]
    read = [">"]
    operate = [">"]
    administer = [">"]

    # Applications log in with the secret belfry-app.
    [[users]]
    name = "app"
    publish = [">"]
    subscribe = [">"]
    read = [">"]

    [[topics]]
    match = "log.>"
    replay = "disk"
    # Omit this setting if the cluster already stores these topics with a single replica.
    replicas = 3
    retain_age = "7d"
    retain_bytes = "1GiB"
---
# Clients connect to belfry:7450, or to https://belfry:7454. This service routes only to ready nodes.
apiVersion: v1
kind: Service
metadata:
  name: belfry
  labels: {app.kubernetes.io/name: belfry}
spec:
  selector: {app.kubernetes.io/name: belfry}
  ports:
    - {name: grpc, port: 7450, targetPort: grpc}
    - {name: web, port: 7454, targetPort: web}
---
# The nodes and Prometheus discover the pods through this headless service.
apiVersion: v1
kind: Service
metadata:
  name: belfry-nodes
  labels: {app.kubernetes.io/name: belfry}
spec:
  clusterIP: None
  # A node must find its peers before it becomes ready.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: belfry}
  ports:
    - {name: peer, port: 7451, targetPort: peer}
    - {name: metrics, port: 7453, targetPort: metrics}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: belfry
  labels: {app.kubernetes.io/name: belfry}
spec:
  serviceName: belfry-nodes
  replicas: 3
  # Start all pods together, because a starting node waits for its peers.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: belfry}
  template:
    metadata:
      labels: {app.kubernetes.io/name: belfry}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Covers the 5 s of preStop and about 10 s of draining (session.drain_window).
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 7450
        runAsGroup: 7450
        fsGroup: 7450
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: belfry}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          # DoNotSchedule would exclude machines that have no zone label.
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: belfry}
      containers:
        - name: belfry
          image: belfry
          imagePullPolicy: IfNotPresent
          args: ["--set", "node.id=$(POD_NAME)"]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            # Kubernetes 1.35 and later copy this label from the machine to the pod. Without it, the zone is empty.
            - name: BELFRYD_NODE__ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            # For `kubectl exec belfry-0 -- belfry ...`.
            - {name: BELFRY_SERVER, value: "localhost:7450"}
            - {name: BELFRY_TLS_CA, value: /etc/belfry-tls/ca.crt}
            - {name: BELFRY_USER, value: admin}
            - {name: BELFRY_PASSWORD_FILE, value: /etc/belfry-logins/admin.password}
          ports:
            - {name: grpc, containerPort: 7450}
            - {name: peer, containerPort: 7451}
            - {name: metrics, containerPort: 7453}
            - {name: web, containerPort: 7454}
          resources:
            requests: {cpu: "1", memory: 2Gi}
            # The broker uses at most half of this limit (limits.memory).
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          # A large store can take minutes to open. Kubernetes restarts the pod after an hour.
          startupProbe:
            httpGet:
              path: /healthz
              port: metrics
              scheme: HTTPS
            periodSeconds: 2
            failureThreshold: 1800
          livenessProbe:
            httpGet:
              path: /healthz
              port: metrics
              scheme: HTTPS
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          # A rolling update moves to the next pod only after this pod's replicas have caught up.
          readinessProbe:
            httpGet:
              path: /readyz?copies=first
              port: metrics
              scheme: HTTPS
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 2
          lifecycle:
            # Wait until the service stops routing new clients to this pod. SIGTERM then drains the node.
            preStop: {exec: {command: [sleep, "5"]}}
          volumeMounts:
            - {name: data, mountPath: /var/lib/belfry}
            - {name: run, mountPath: /run}
            - {name: config, mountPath: /etc/belfry}
            - {name: tls, mountPath: /etc/belfry-tls}
            - {name: peer-tls, mountPath: /etc/belfry-peer-tls}
            - {name: logins, mountPath: /etc/belfry-logins}
      volumes:
        - {name: run, emptyDir: {}}
        - {name: config, configMap: {name: belfry}}
        - {name: tls, secret: {secretName: belfry-tls, defaultMode: 0440}}
        - {name: peer-tls, secret: {secretName: belfry-peer-tls, defaultMode: 0440}}
        - {name: logins, secret: {secretName: belfry-logins, defaultMode: 0440}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 10Gi}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: belfry
  labels: {app.kubernetes.io/name: belfry}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: belfry}
---
# Restricts incoming connections, provided that your network plugin enforces policies.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: belfry
  labels: {app.kubernetes.io/name: belfry}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: belfry}
  policyTypes: [Ingress]
  ingress:
    # Other Belfry nodes.
    - from: [{podSelector: {matchLabels: {app.kubernetes.io/name: belfry}}}]
      ports: [{port: peer}]
    # Clients: any pod in this namespace.
    - from: [{podSelector: {}}]
      ports: [{port: grpc}, {port: web}]
    # Prometheus.
    - from:
        - {podSelector: {}}
        - {namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}
      ports: [{port: metrics}]
