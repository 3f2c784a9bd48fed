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
      # Do not retry a failed job. The retry would count as a duplicate (--once-per) and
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
              # A pod may start minutes late, so name the period. Its days are those of UTC,
              # unless the pod sets TZ. With --skip, a duplicate exits with 0.
              command: [lockrun, --require-arbiter, --key=shop/report, --once-per=day, --skip, --]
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
