# Tests the rule by which a job runs once in each period (docs/internals/jobs.md).

chapter a_period_has_one_run_however_late_the_others_are
store shared
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k started 3h per 1h -> granted T1
c2 acquire k started 3h per 1h -> duplicate
c1 release failing -> done
commits 3
c2 acquire k started 3h59m59s per 1h -> duplicate
c1 acquire k started 3h1m per 1h -> duplicate
c2 acquire k started 3h per 1h wait 10s -> duplicate
commits 0
c2 acquire k started 4h per 1h -> granted T2
c2 release succeeded -> done
commits 2
c1 acquire k started 2h per 1h -> duplicate

chapter a_run_that_lasts_into_the_next_period_is_reported
store shared
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k started 3h per 1h -> granted T1
c2 acquire k started 4h per 1h -> busy c1
c1 release succeeded -> done
c2 acquire k started 4h30m per 1h -> granted T2

chapter a_run_without_a_period_neither_counts_nor_is_skipped
store shared
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k started 3h -> granted T1
c1 release succeeded -> done
c2 acquire k started 3h per 1h -> granted T2
c2 release succeeded -> done
c1 acquire k started 3h -> granted T3
c1 release unstarted -> done
c1 acquire k started 3h shared -> granted T4
c1 release succeeded -> done
c1 acquire k started 3h per 1h -> duplicate

chapter a_lost_run_counts_but_may_ask_again_without_an_arbiter
store local
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k started 3h per 1h -> granted T1
c1 close -> done
c2 acquire k started 3h per 1h -> duplicate
c1 open 60s -> done
c1 acquire k started 3h per 1h same-run -> granted T2
c1 release succeeded -> done
c1 acquire k started 3h per 1h same-run -> duplicate

chapter a_lost_run_counts_but_may_ask_again
store shared
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k started 3h per 1h -> granted T1
c1 close -> done
c2 acquire k started 3h per 1h -> duplicate
c1 open 60s -> done
c1 acquire k started 3h per 1h same-run -> granted T2
c1 release succeeded -> done
c1 acquire k started 3h per 1h same-run -> duplicate

chapter a_run_that_could_not_start_gives_back_only_its_own_period
store shared
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k started 3h per 1h -> granted T1
c1 release succeeded -> done
c1 acquire k started 4h per 1h -> granted T2
c1 release unstarted -> done
c2 acquire k started 3h per 1h -> duplicate
c2 acquire k started 4h per 1h -> granted T3

chapter the_first_waiter_of_a_period_runs_and_the_others_leave_without_an_arbiter
store local
c1 open 60s -> done
c2 open 60s -> done
c3 open 60s -> done
c4 open 60s -> done
c1 acquire k started 3h per 1h -> granted T1
c2 acquire k started 4h per 1h wait 30s -> waiting
c3 acquire k started 4h per 1h wait 30s -> waiting
c4 acquire k started 5h per 1h wait 30s -> waiting
c1 release succeeded -> done
c2 hears -> granted T2
c2 release succeeded -> done
pass 3s
c3 hears -> duplicate
c4 hears -> granted T3
c1 acquire k started 5h per 1h -> duplicate

chapter the_first_waiter_of_a_period_runs_and_the_others_leave
store shared
c1 open 60s -> done
c2 open 60s -> done
c3 open 60s -> done
c4 open 60s -> done
c1 acquire k started 3h per 1h -> granted T1
c2 acquire k started 4h per 1h wait 30s -> waiting
c3 acquire k started 4h per 1h wait 30s -> waiting
c4 acquire k started 5h per 1h wait 30s -> waiting
c1 release succeeded -> done
c2 hears -> granted T2
c2 release succeeded -> done
pass 3s
c3 hears -> duplicate
c4 hears -> granted T3
c1 acquire k started 5h per 1h -> duplicate

chapter a_waiter_that_follows_shared_holders_counts
store shared
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k started 3h shared -> granted T1
c2 acquire k started 3h per 1h wait 30s -> waiting
c1 release succeeded -> done
c2 hears -> granted T2
c1 acquire k started 3h per 1h -> duplicate

chapter until_success_tries_once_in_a_minute_without_an_arbiter
store local
c1 open 60s -> done
c2 open 60s -> done
c3 open 60s -> done
c1 acquire k started 3h per 6h until-success -> granted T1
c1 release failing -> done
c2 acquire k started 3h59s per 6h until-success -> duplicate
c2 acquire k started 3h1m per 6h until-success -> granted T2
c2 close -> done
c1 acquire k started 4h per 6h until-success -> granted T3
c3 acquire k started 4h1m per 6h until-success wait 30s -> waiting
c1 release succeeded -> done
pass 2s
c3 hears -> duplicate
c3 acquire k started 5h59m per 6h until-success -> duplicate
c3 acquire k started 6h per 6h until-success -> granted T4

chapter until_success_tries_once_in_a_minute
store shared
c1 open 60s -> done
c2 open 60s -> done
c3 open 60s -> done
c1 acquire k started 3h per 6h until-success -> granted T1
c1 release failing -> done
c2 acquire k started 3h59s per 6h until-success -> duplicate
c2 acquire k started 3h1m per 6h until-success -> granted T2
c2 close -> done
c1 acquire k started 4h per 6h until-success -> granted T3
c3 acquire k started 4h1m per 6h until-success wait 30s -> waiting
c1 release succeeded -> done
pass 2s
c3 hears -> duplicate
c3 acquire k started 5h59m per 6h until-success -> duplicate
c3 acquire k started 6h per 6h until-success -> granted T4

chapter only_the_owner_repeats_and_only_its_own_period
store shared
c1 open 60s -> done
c2 open 60s -> done
c1 on-machine 1
c2 on-machine 1
c1 acquire k started 3h per 1m may-repeat -> granted T1
c1 release succeeded -> done
c1 acquire k started 3h per 1m may-repeat -> granted T2
c1 release unstarted -> done
c2 acquire k started 3h per 1m may-repeat -> duplicate
c1 acquire k started 3h per 1m -> duplicate
c1 acquire k started 2h59m per 1m may-repeat -> duplicate
c1 on-machine 2
c1 acquire k started 3h per 1m may-repeat -> duplicate

chapter without_an_owner_id_nobody_repeats
store shared
c1 open 60s -> done
c1 acquire k started 3h per 1m may-repeat -> granted T1
c1 release succeeded -> done
c1 acquire k started 3h per 1m may-repeat -> duplicate

chapter an_advance_reopens_no_period_without_an_arbiter
store local
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k started 3h per 1h -> granted T1
c2 advance now -> epoch 2
c2 open 60s -> done
c2 acquire k started 3h per 1h -> duplicate

chapter a_force_release_reopens_no_period
store shared
c1 open 60s -> done
c2 open 60s -> done
c3 open 60s -> done
c1 acquire k started 3h per 1h -> granted T1
c2 forces c1 -> done
c3 approves c2 -> done
c1 close -> done
c2 acquire k started 3h per 1h -> duplicate

chapter a_start_in_the_future_and_a_shared_period_are_refused
store shared
c1 open 60s -> done
c1 acquire k started 12h5m1s per 1h -> failed clock
c1 acquire k started 3h per 1h shared -> failed usage
c1 acquire k started 3h per 7m -> failed usage
c1 acquire k started 12h5m per 1h -> granted T1
