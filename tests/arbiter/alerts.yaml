# SPDX-License-Identifier: Apache-2.0
# Tests the alert rules in arbiter/alerts.yaml, with "promtool test rules". Each series is
# healthy for the first 20 minutes, in which no alert may fire. After 40 minutes, exactly
# the listed alerts must be firing.
rule_files: [../../arbiter/alerts.yaml]
tests:
- name: availability counts the minutes in which no arbiter is ready, or none answers
  interval: 1m
  input_series:
  - {series: 'holdfast_ready{job="holdfast",instance="a"}', values: 1x9 0x9 stale 1x78}
  - {series: 'holdfast_ready{job="holdfast",instance="b"}', values: 1x18 0 stale 1x78}
  promql_expr_test:
  - {eval_time: 18m, expr: 'sum(holdfast:error_budget_left:30d)', exp_samples: [{labels: '{}', value: 1}]}
  - {eval_time: 99m, expr: 'round(100 * holdfast:availability:30d)', exp_samples: [{labels: '{}', value: 98}]}
  - {eval_time: 99m, expr: 'round(holdfast:error_budget_left:30d)', exp_samples: [{labels: '{}', value: -39}]}
- name: a restart is no alert, but an outage is
  interval: 1m
  input_series:
  - {series: 'up{job="holdfast",instance="a"}', values: 1x5 0 0 1x12 0x20}
  - {series: 'holdfast_ready{job="holdfast",instance="b"}', values: 1x20 0x20}
  - {series: 'holdfast_check{check="members",instance="b"}', values: 0x5 2 2 0x12 2x20}
  - {series: 'holdfast_check{check="members",instance="c"}', values: 0x5 2 2 0x12 2x20}
  - {series: 'holdfast_check{check="arbiters",instance="b"}', values: 0x5 1 1 0x12 1x20}
  - {series: 'holdfast_check{check="arbiters",instance="c"}', values: 0x40}
  - {series: 'holdfast_check{check="space",instance="c"}', values: 0x34 1 2 1 2 1 2}
  promql_expr_test:
  - {eval_time: 20m, expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])'}
  - eval_time: 40m
    expr: count by (alertname) (ALERTS{alertstate="firing"})
    exp_samples:
    - {labels: '{alertname="HoldfastUnavailable"}', value: 1}
    - {labels: '{alertname="HoldfastArbiterDown"}', value: 1}
    - {labels: '{alertname="HoldfastCheckFailed"}', value: 1}
    - {labels: '{alertname="HoldfastCheckWarns"}', value: 2}
- name: a burst is no alert, but a lasting overload is
  interval: 1m
  input_series:
  - {series: 'holdfast_ready{job="holdfast"}', values: 1x40}
  - {series: 'holdfast_refused_total{reason="full"}', values: 0 9x19 9+5x20}
  - {series: 'holdfast_refused_total{reason="invalid"}', values: 0+5x40}
  - {series: 'holdfast_requests_total{request="acquire",code="201"}', values: 0+100x40}
  - {series: 'holdfast_requests_total{request="acquire",code="503"}', values: 0+4x20 90+10x20}
  - {series: 'holdfast_request_seconds_bucket{request="renew",le="1"}', values: 0+100x20 2090+90x20}
  - {series: 'holdfast_request_seconds_bucket{request="renew",le="5"}', values: 0+100x40}
  - {series: 'holdfast_request_seconds_bucket{request="renew",le="+Inf"}', values: 0+100x40}
  promql_expr_test:
  - {eval_time: 20m, expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])'}
  - eval_time: 40m
    expr: count by (alertname) (ALERTS{alertstate="firing"})
    exp_samples:
    - {labels: '{alertname="HoldfastOverloaded"}', value: 1}
    - {labels: '{alertname="HoldfastErrors"}', value: 1}
    - {labels: '{alertname="HoldfastSlowRenewals"}', value: 1}
- name: the first lost lease, and a further one
  interval: 1m
  input_series:
  - {series: 'holdfast_ready{job="holdfast"}', values: 1x40}
  - {series: 'holdfast_requests_total{job="holdfast",request="renew",code="410"}', values: _x35 1x5}
  - {series: 'holdfast_requests_total{instance="b",request="renew",code="410"}', values: 3x35 4x5}
  promql_expr_test:
  - {eval_time: 20m, expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])'}
  - eval_time: 40m
    expr: count by (alertname) (ALERTS{alertstate="firing"})
    exp_samples:
    - {labels: '{alertname="HoldfastLeaseLost"}', value: 2}
- name: a lost lease names its job, and a slow job says how to stop it
  interval: 1m
  input_series:
  - {series: 'holdfast_ready{job="holdfast"}', values: 1x10}
  - {series: 'holdfast_requests_total{request="renew",code="410"}', values: 0x4 1x5}
  - {series: 'holdfast_job_failures{key="t/lost",state="failed",cause="lease lost"}', values: 1x10}
  - {series: 'holdfast_job_failures{key="t/hung",state="slow"}', values: 0x10}
  alert_rule_test:
  - eval_time: 8m
    alertname: HoldfastLeaseLost
    exp_alerts:
    - exp_labels: {request: renew, code: "410", severity: warning}
      exp_annotations:
        summary: A job tried to renew a lease that had expired or was revoked. t/lost has lost its lock.
        description: lockctl history --failed names it, also if it holds its lock through a library.
  - eval_time: 8m
    alertname: HoldfastJobSlow
    exp_alerts:
    - exp_labels: {key: t/hung, severity: warning}
      exp_annotations:
        summary: t/hung is taking much longer than usual.
        description: lockctl show t/hung says where it runs, and how to stop it.
- name: waivers expire
  interval: 1m
  input_series:
  - {series: 'holdfast_ready{job="holdfast"}', values: 1x40}
  - {series: 'holdfast_waiver_expires_seconds{class="soon"}', values: 1211400x40}
  - {series: 'holdfast_waiver_expires_seconds{class="over"}', values: _x21 2400x20}
  promql_expr_test:
  - {eval_time: 20m, expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])'}
  - eval_time: 40m
    expr: count by (alertname) (ALERTS{alertstate="firing"})
    exp_samples:
    - {labels: '{alertname="HoldfastWaiverExpires"}', value: 1}
    - {labels: '{alertname="HoldfastWaiverOverdue"}', value: 1}
- name: two arbiters see the same waiters, but not the same timeouts
  interval: 1m
  input_series:
  - {series: 'holdfast_ready{job="holdfast"}', values: 1x40}
  - {series: 'holdfast_waiters{instance="a"}', values: 50x20 51x20}
  - {series: 'holdfast_waiters{instance="b"}', values: 50x20 51x20}
  - {series: 'holdfast_waits_total{instance="a",outcome="timeout"}', values: 0x20 6x20}
  - {series: 'holdfast_waits_total{instance="b",outcome="timeout"}', values: 0x20 6x20}
  - {series: 'holdfast_namespace_keys{instance="a",namespace="t/n"}', values: 900x20 1100x20}
  - {series: 'holdfast_namespace_keys{instance="b",namespace="t/n"}', values: 900x20 1100x20}
  promql_expr_test:
  - {eval_time: 20m, expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])'}
  - eval_time: 40m
    expr: count by (alertname) (ALERTS{alertstate="firing"})
    exp_samples:
    - {labels: '{alertname="HoldfastContention"}', value: 1}
    - {labels: '{alertname="HoldfastWaitsTimeOut"}', value: 1}
    - {labels: '{alertname="HoldfastLockPerRecord"}', value: 1}
- name: a quota refuses jobs
  interval: 1m
  input_series:
  - {series: 'holdfast_ready{job="holdfast"}', values: 1x40}
  - {series: 'holdfast_quota_refused_total{quota="holds"}', values: 4x30 5x10}
  promql_expr_test:
  - {eval_time: 20m, expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])'}
  - eval_time: 40m
    expr: count by (alertname) (ALERTS{alertstate="firing"})
    exp_samples:
    - {labels: '{alertname="HoldfastQuotaReached"}', value: 1}
- name: a job stops succeeding, and another one has moved to a second cluster
  interval: 1m
  input_series:
  - {series: 'holdfast_ready{job="holdfast"}', values: 1x40}
  - {series: 'holdfast_job_failures{key="t/gone",state="overdue",instance="a"}', values: _x25 0x15}
  - {series: 'holdfast_job_failures{key="t/gone",state="overdue",instance="b"}', values: _x25 0x15}
  promql_expr_test:
  - {eval_time: 20m, expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])'}
  - eval_time: 40m
    expr: count by (alertname) (ALERTS{alertstate="firing"})
    exp_samples:
    - {labels: '{alertname="HoldfastJobOverdue"}', value: 1}
- name: one audit trail is slow, and one is dead
  interval: 1m
  input_series:
  - {series: 'holdfast_ready{job="holdfast"}', values: 1x40}
  - {series: 'holdfast_audit_lag_seconds{name="slow"}', values: 1x20 60+60x20}
  - {series: 'holdfast_audit_report_timestamp_seconds{name="slow"}', values: 0+60x40}
  - {series: 'holdfast_audit_lag_seconds{name="dead"}', values: 1x40}
  - {series: 'holdfast_audit_report_timestamp_seconds{name="dead"}', values: 0+60x20 1200x20}
  - {series: 'holdfast_audit_gaps_total{name="slow"}', values: 0x30 1x10}
  - {series: 'holdfast_audit_gaps_total{name="new"}', values: _x30 1x10}
  promql_expr_test:
  - {eval_time: 20m, expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])'}
  - eval_time: 40m
    expr: count by (alertname) (ALERTS{alertstate="firing"})
    exp_samples:
    - {labels: '{alertname="HoldfastAuditBehind"}', value: 2}
    - {labels: '{alertname="HoldfastAuditGap"}', value: 2}
- name: a job fails on one host and is then lost on another, and more fail than have a series
  interval: 1m
  input_series:
  - {series: 'holdfast_ready{job="holdfast"}', values: 1x40}
  - {series: 'holdfast_job_failures{key="t/k",state="failed",host="web1",program="backup",cause="exit 3",instance="a"}', values: 1x20 stale}
  - {series: 'holdfast_job_failures{key="t/k",state="failed",host="web1",program="backup",cause="exit 3",instance="b"}', values: 1x20 stale}
  - {series: 'holdfast_job_failures{key="t/k",state="lost",host="web2",instance="a"}', values: _x21 2x19}
  - {series: 'holdfast_jobs{state="lost",instance="a"}', values: 0x20 1x9 2x9}
  - {series: 'holdfast_jobs{state="ok",instance="a"}', values: 9x40}
  alert_rule_test:
  - eval_time: 10m
    alertname: HoldfastJobFailed
    exp_alerts:
    - exp_labels: {key: t/k, severity: warning}
      exp_annotations:
        summary: 't/k has failed on web1 (backup: exit 3).'
        description: 'Failures in a row: 1. See lockctl history t/k.'
  promql_expr_test:
  - eval_time: 30m
    expr: count by (alertname) (count_over_time(ALERTS[30m]))
    exp_samples:
    - {labels: '{alertname="HoldfastJobFailed"}', value: 1}
  - eval_time: 40m
    expr: count by (alertname) (ALERTS{alertstate="firing"})
    exp_samples:
    - {labels: '{alertname="HoldfastJobFailed"}', value: 1}
    - {labels: '{alertname="HoldfastManyJobsFailed"}', value: 1}
- interval: 1m
  input_series:
  - {series: 'holdfast_ready{job="holdfast"}', values: 1x10}
  - {series: 'holdfast_job_failures{key="t/k",state="removed",instance="a"}', values: 0x10}
  - {series: 'holdfast_cron_hosts{state="failing",instance="a"}', values: 0x4 1x5}
  - {series: 'holdfast_cron_hosts{state="silent",instance="a"}', values: 1x10}
  - {series: 'holdfast_cron_hosts{state="silent_with_jobs",instance="a"}', values: 0x4 1x5}
  promql_expr_test:
  - eval_time: 3m
    expr: count by (alertname) (ALERTS{alertstate="firing"})
    exp_samples:
    - {labels: '{alertname="HoldfastJobLineChanged"}', value: 1}
  - eval_time: 10m
    expr: count by (alertname) (ALERTS{alertstate="firing"})
    exp_samples:
    - {labels: '{alertname="HoldfastJobLineChanged"}', value: 1}
    - {labels: '{alertname="HoldfastCrontabRefused"}', value: 1}
    - {labels: '{alertname="HoldfastHostSilent"}', value: 1}
