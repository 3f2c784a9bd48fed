# SPDX-License-Identifier: Apache-2.0
# A service in which one replica holds the lock and works, while the others wait for the lock.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: scheduler
spec:
  replicas: 3
  selector:
    matchLabels: {app: scheduler}
  template:
    metadata:
      labels: {app: scheduler}
    spec:
      serviceAccountName: jobs
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: scheduler
          image: localhost/holdfast:latest
          imagePullPolicy: IfNotPresent
          # lockrun passes SIGTERM on, and releases the lock when the program has ended. If the
          # node dies, another replica takes over within the TTL. Add no readiness probe that
          # needs the lock: a new replica would never be ready, and an update would never end.
          command: [lockrun, --require-arbiter, --key=shop/scheduler, -w, forever, --ttl=30s,
                    --leftover=kill, --]
          args: [/usr/local/bin/scheduler]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: holdfast, mountPath: /etc/holdfast, readOnly: true}
      volumes:
        - name: holdfast
          projected:
            sources:
              - configMap: {name: holdfast}
              - configMap: {name: holdfast-ca}
              - serviceAccountToken: {audience: holdfast, expirationSeconds: 600, path: token}
