# SPDX-License-Identifier: Apache-2.0
# Prometheus alerts for arbiters that are scraped as job "holdfast". See
# holdfast-reports(7). To change a rule, use a copy of this file.
groups:
# Availability is measured in time, because an arbiter that is down counts no requests.
- name: holdfast-availability
  rules:
  - record: holdfast:can_grant
    expr: max(holdfast_ready{job="holdfast"}) or vector(0)
  - record: holdfast:availability:30d
    expr: avg_over_time(holdfast:can_grant[30d])
  # The target is 99.95 %. This is 1 without any outage, and negative if the target is missed.
  - record: holdfast:error_budget_left:30d
    expr: 1 - (1 - holdfast:availability:30d) / (1 - 0.9995)
- name: holdfast-service
  rules:
  - alert: HoldfastUnavailable
    expr: absent(holdfast_ready{job="holdfast"} == 1)
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: No arbiter can grant locks.
      description: Jobs stop when their leases end. Run lockctl doctor on a host.
  - alert: HoldfastArbiterDown
    expr: up{job="holdfast"} == 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: Prometheus cannot scrape {{ $labels.instance }}.
      description: Run lockctl doctor on a host. If all is well there, check the certificate of Prometheus.
  # The arbiters check the service themselves; see "Checks" in operations.md. A check raises
  # one alert, however many arbiters report it. The delays let a server reboot in silence.
  - alert: HoldfastCheckFailed
    expr: max without (instance) (holdfast_check) == 2
    for: 3m
    labels: {severity: critical}
    annotations:
      summary: The check "{{ $labels.check }}" of the lock service fails.
      description: Run lockctl doctor on a host, which gives the cause and the next step.
  - alert: HoldfastCheckWarns
    # This also covers a check that alternates between a warning and a failure.
    expr: |
      max without (instance) (holdfast_check) >= 1
        unless on (job, check, cluster) ALERTS{severity="critical",alertstate="firing"}
    for: 3m
    labels: {severity: warning}
    annotations:
      summary: The check "{{ $labels.check }}" of the lock service gives a warning.
      description: Run lockctl doctor on a host, which gives the cause and the next step.
  # The other rules of this group are about rates, which need the history that Prometheus has.
  - alert: HoldfastOverloaded
    expr: increase(holdfast_refused_total{reason=~"full|shed"}[5m]) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.instance }} keeps turning clients away.'
      description: Find the crowd with lockctl ls --sort=waiting, or add an arbiter.
  - alert: HoldfastErrors
    expr: |
      sum without (code) (rate(holdfast_requests_total{request=~"acquire|renew|release",code=~"5.."}[5m]))
        / sum without (code) (rate(holdfast_requests_total[5m])) > 0.05
    for: 10m
    labels: {severity: critical}
    annotations:
      summary: More than 5% of the {{ $labels.request }} requests fail.
      description: The store may be full or out of reach. Read the log of {{ $labels.instance }}.
  - alert: HoldfastSlowRenewals
    expr: histogram_quantile(0.99, rate(holdfast_request_seconds_bucket{request="renew"}[5m])) > 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: Renewals at {{ $labels.instance }} take more than a second.
      description: Jobs with short leases may be stopped. Check the disks and the network of the store.
  - alert: HoldfastLeaseLost
    # The time series does not exist before the first renewal is answered with 410, so
    # increase() misses that first answer.
    # The second part of the expression catches a series that is new.
    expr: |
      increase(holdfast_requests_total{request="renew",code="410"}[10m]) > 0
        or (holdfast_requests_total{request="renew",code="410"}
          unless holdfast_requests_total offset 10m
          and on (job, instance) holdfast_ready offset 10m)
    labels: {severity: warning}
    annotations:
      summary: >-
        A job tried to renew a lease that had expired or was revoked.
        {{- range "max by (key) (holdfast_job_failures{cause=~'lease lost|died.*'})" | query }}
        {{ . | label "key" }} has lost its lock.{{ end }}
      description: lockctl history --failed names it, also if it holds its lock through a library.

- name: holdfast-use
  rules:
  # Every arbiter reports every job, and the next run may fail on another host. Neither is a
  # new alert, so those labels are dropped.
  - alert: HoldfastJobFailed
    expr: max without (instance, cluster, state, host, program, cause) (holdfast_job_failures{state=~"failed|lost"})
    labels: {severity: warning}
    annotations:
      summary: >-
        {{ $labels.key }} has failed
        {{- with printf "holdfast_job_failures{key=%q,host!=''}" $labels.key | query }}
        on {{ first . | label "host" }} ({{ first . | label "program" }}: {{ first . | label "cause" }}){{ end }}.
      description: 'Failures in a row: {{ $value }}. See lockctl history {{ $labels.key }}.'
  - alert: HoldfastJobOverdue
    expr: max without (instance, cluster, state, host, program, cause) (holdfast_job_failures{state="overdue"})
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.key }} has missed its schedule or its --expect-every.'
      description: lockctl jobs {{ $labels.key }} says why, and lockctl run starts it on a host.
  - alert: HoldfastJobSlow
    expr: max without (instance, cluster, state, host, program, cause) (holdfast_job_failures{state="slow"})
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.key }} is taking much longer than usual.'
      description: lockctl show {{ $labels.key }} says where it runs, and how to stop it.
  - alert: HoldfastJobLineChanged
    expr: max without (instance, cluster, host, program, cause) (holdfast_job_failures{state=~"removed|conflict"})
    labels: {severity: warning}
    annotations:
      summary: 'The crontab line of {{ $labels.key }} is gone, or differs between hosts.'
      description: lockctl jobs --check says which; lockctl forget retires a job.
  - alert: HoldfastCrontabRefused
    expr: max without (instance, state) (holdfast_cron_hosts{state="failing"}) > 0
    labels: {severity: warning}
    annotations:
      summary: 'Hosts with a crontab line that cannot run: {{ $value }}.'
      description: lockctl jobs --check names them.
  - alert: HoldfastHostSilent
    expr: max without (instance, state) (holdfast_cron_hosts{state="silent_with_jobs"}) > 0
    labels: {severity: warning}
    annotations:
      summary: 'Silent hosts whose own jobs may not run: {{ $value }}.'
      description: lockctl jobs --check names them; lockctl host revoke retires a host.
  - alert: HoldfastManyJobsFailed
    expr: |
      max without (instance) (sum without (state) (holdfast_jobs{state=~"failed|lost|overdue|slow|removed|conflict"})
        > count without (key, state, host, program, cause) (holdfast_job_failures))
    labels: {severity: critical}
    annotations:
      summary: '{{ $value }} jobs have problems, which is too many for an alert about each.'
      description: lockctl jobs --check lists them. Hidden keys get alerts only if Prometheus is a reader.
  - alert: HoldfastWaiverOverdue
    expr: min without (instance) (holdfast_waiver_expires_seconds) <= time()
    labels: {severity: warning}
    annotations:
      summary: Class {{ $labels.class }} has no fence, and its waiver has expired.
      description: lockctl report risk names the owner.
  - alert: HoldfastWaiverExpires
    expr: (min without (instance) (holdfast_waiver_expires_seconds) - time() > 0) < 14 * 86400
    labels: {severity: info}
    annotations:
      summary: The waiver of class {{ $labels.class }} expires within 14 days.
      description: lockctl report risk names the owner.
  - alert: HoldfastContention
    # Every arbiter reports all waiters in the store, so take the maximum, not the sum.
    # Standby instances of a service also count as waiters.
    expr: max without (instance) (holdfast_waiters) > 50
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: More than 50 jobs are waiting for locks.
      description: Run lockctl report contention.
  - alert: HoldfastWaitsTimeOut
    expr: sum without (instance) (increase(holdfast_waits_total{outcome="timeout"}[1h])) > 10
    labels: {severity: warning}
    annotations:
      summary: More than 10 jobs gave up waiting in the last hour.
      description: Run lockctl report contention.
  - alert: HoldfastLockPerRecord
    expr: max without (instance) (holdfast_namespace_keys) > 1000
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.namespace }} locked more than 1000 different keys in an hour.'
      description: Run lockctl report per-record.
  - alert: HoldfastQuotaReached
    expr: sum without (instance) (increase(holdfast_quota_refused_total[15m])) > 0
    labels: {severity: warning}
    annotations:
      summary: A quota ({{ $labels.quota }}) has refused jobs.
      description: lockctl quota names the namespace.

# These metrics come from the file that "lockaudit tail --metrics" writes. Export it
# with the textfile collector of node_exporter.
- name: holdfast-audit
  rules:
  - alert: HoldfastAuditBehind
    # Add the age of the metrics file to the lag that it reports. If lockaudit has died,
    # the lag in the file no longer grows.
    expr: holdfast_audit_lag_seconds + time() - holdfast_audit_report_timestamp_seconds > 600
    labels: {severity: warning}
    annotations:
      summary: The audit trail is more than 10 minutes behind.
      description: Check lockaudit tail on {{ $labels.instance }}, and its sink.
  - alert: HoldfastAuditGap
    # lockaudit usually finds a gap when it starts, so the first sample of the counter may
    # already be above 0. The second part of the expression catches that case.
    expr: |
      increase(holdfast_audit_gaps_total[1h]) > 0
        or (holdfast_audit_gaps_total > 0 unless holdfast_audit_gaps_total offset 1h)
    labels: {severity: warning}
    annotations:
      summary: Changes were gone before they reached the audit trail.
      description: lockaudit who --since=TIME shows the gap.
