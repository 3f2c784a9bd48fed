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
      # A second try would find the minimum hold, and turn the failure into a success.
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
              # A pod may start minutes late, so the key stays taken for longer than that. With
              # --skip, a pod that finds it taken succeeds.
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
