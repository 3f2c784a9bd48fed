# SPDX-License-Identifier: Apache-2.0
# A job that runs once, however many clusters and machines start it at the same time.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: report
spec:
  schedule: "30 2 * * *"
  jobTemplate:
    spec:
      # Do not retry a failed job. The retry would find the lock still taken (--hold-min) and
      # exit with 0 (--skip), which would hide the failure.
      backoffLimit: 0
      template:
        spec:
          restartPolicy: Never
          serviceAccountName: jobs
          securityContext:
            runAsNonRoot: true
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: report
              image: localhost/holdfast:latest
              imagePullPolicy: IfNotPresent
              # A pod may start minutes late, so --hold-min keeps the lock taken for ten minutes.
              # With --skip, a pod that finds the lock taken exits with 0.
              command: [lockrun, --require-arbiter, --key=shop/report, --hold-min=10m, --skip, --]
              args: [/usr/local/bin/report]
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
