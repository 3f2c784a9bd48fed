# Tests the duplicate window of the class batch: for 30 s after a grant, only the owner of
# that grant may get the key again. Any other client gets the answer "duplicate". This keeps
# several hosts with the same line in their crontabs from each running the job.

chapter another_host_is_a_duplicate_during_and_after_the_job
store shared
c1 on-machine 1
c2 on-machine 2
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k batch -> granted T1
c2 acquire k batch -> duplicate
c1 release -> done
pass 28s
c2 acquire k batch -> duplicate
pass 3s
c2 acquire k batch -> granted T2

chapter a_job_that_outlasts_its_window_is_reported
store shared
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k batch -> granted T1
pass 31s
c2 acquire k batch -> busy c1

chapter the_owner_runs_again_at_once_and_the_window_begins_again
store shared
c1 on-machine 1
c1 open 120s -> done
c2 open 120s -> done
c1 acquire k batch -> granted T1
c1 release -> done
pass 20s
c1 acquire k batch -> granted T2
c1 release -> done
pass 20s
c2 acquire k batch -> duplicate

chapter the_same_identity_on_another_machine_is_not_the_owner
store shared
c1 on-machine 1
c1 open 60s -> done
c1 acquire k batch -> granted T1
c1 release -> done
c1 on-machine 2
c1 acquire k batch -> duplicate

chapter another_identity_with_the_same_owner_id_is_not_the_owner
store shared
c1 on-machine 1
c2 on-machine 1
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k batch -> granted T1
c1 release -> done
c2 acquire k batch -> duplicate

chapter without_an_owner_id_there_is_no_takeover
store shared
c1 open 60s -> done
c1 acquire k batch -> granted T1
c1 release -> done
c1 acquire k batch -> duplicate

chapter who_waits_or_shares_is_not_delayed_and_leaves_the_window_alone
store shared
c1 open 60s -> done
c2 open 60s -> done
c3 open 60s -> done
c1 acquire k batch -> granted T1
c2 acquire k batch wait 20s -> waiting
c1 release -> done
c2 hears -> granted T2
c2 release -> done
c2 acquire k batch shared -> granted T3
c2 release -> done
c3 acquire k batch -> duplicate

chapter who_waits_or_shares_sets_no_window
store shared
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k batch wait 20s -> granted T1
c1 release -> done
c1 acquire k batch shared -> granted T2
c1 release -> done
c2 acquire k batch -> granted T3

chapter a_run_that_has_not_started_keeps_nothing
store shared
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k batch -> granted T1
c1 release -> done
c1 ends-min-hold -> done
c2 acquire k batch -> granted T2

chapter a_second_run_that_has_not_started_does_not_end_the_window_of_the_first
store shared
c1 on-machine 1
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k batch -> granted T1
c1 release -> done
c1 acquire k batch -> granted T2
c1 release -> done
c1 ends-min-hold -> not-held
c2 acquire k batch -> duplicate

chapter a_waiter_does_not_replace_the_window_by_its_own_minimum_hold
store shared
c1 open 60s -> done
c2 open 60s -> done
c3 open 60s -> done
c1 acquire k batch -> granted T1
c1 release -> done
c2 acquire k batch keep 1s wait 50s -> waiting
pass 28s
c2 hears -> silence
c3 acquire k batch -> duplicate
pass 4s
c2 hears -> granted T2

chapter a_minimum_hold_is_never_shorter_than_the_window
store shared
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k batch keep 1s -> granted T1
c1 release -> done
pass 28s
c2 acquire k batch -> duplicate

chapter a_long_minimum_hold_has_duplicates_too_but_its_owner_is_none
store shared
c1 on-machine 1
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k batch keep 500s -> granted T1
c1 release -> done
c1 acquire k batch -> busy c1
c2 acquire k batch -> duplicate

chapter a_class_without_a_window_is_told_that_the_key_is_busy
store shared
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k batch -> granted T1
c1 release -> done
c2 acquire k -> busy c1

chapter one_machine_has_no_duplicates
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k batch -> granted T1
c1 release -> done
c2 acquire k batch -> granted T2
