# Tests the minimum hold (--hold-min): a key stays taken for a while, whatever happens to
# its holder.

chapter a_kept_key_outlives_its_release
c1 open -> done
c2 open 60s -> done
c1 acquire k keep 8s -> granted T1
c1 release last -> done
c2 acquire k -> busy c1
why busy: it is kept for a while
c2 acquire k wait 30s -> granted T2
T1 < T2

chapter a_kept_key_outlives_its_holder
c1 open -> done
c1 acquire k keep 8s -> granted T1
c1 dies
c2 open 60s -> done
c2 acquire k -> busy c1
pass 5s
c2 acquire k -> busy c1
pass 4s
c2 acquire k -> granted T2

chapter a_waiter_waits_until_the_key_is_no_longer_kept
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k keep 8s -> granted T1
c2 acquire k wait 30s -> waiting
c1 release -> done
pass 5s
c2 hears -> silence
pass 5s
c2 hears -> granted T2

chapter the_minimum_hold_of_a_waiter_begins_with_its_grant
c1 open 60s -> done
c2 open 60s -> done
c3 open 60s -> done
c1 acquire k -> granted T1
c2 acquire k keep 8s wait 30s -> waiting
pass 10s
c1 release -> done
pass 1s
c2 hears -> granted T2
c2 release -> done
pass 5s
c3 acquire k -> busy c2
pass 4s
c3 acquire k -> granted T3

chapter who_does_not_get_the_key_keeps_nothing
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k -> granted T1
c2 acquire k keep 8s -> busy c1
c1 release -> done
c1 acquire k -> granted T2

chapter a_grant_with_an_unknown_outcome_has_its_minimum_hold
c1 open 60s -> done
c1 acquire a -> granted T9
c2 open 60s -> done
fault unknown_done 20000
c1 acquire k keep 8s -> granted T1
why the store does not know what it did
calm
c1 release last -> done
c2 open 60s -> done
c2 acquire k -> busy c1

chapter a_job_that_has_not_started_keeps_nothing
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k keep 8s -> granted T1
c1 release -> done
c1 ends-min-hold -> done
c2 acquire k -> granted T2

chapter a_minimum_hold_binds_its_owner_until_the_owner_ends_it
store shared
c1 on-machine 1
c2 on-machine 1
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k keep 20s -> granted T1
c1 release -> done
c1 acquire k -> busy c1
c2 acquire k -> busy c1
c2 steals-hold c1
c2 ends-min-hold -> not-held
c2 ends-min-hold T1 -> failed denied
c1 on-machine 2
c1 ends-min-hold T1 -> failed denied
c1 on-machine 1
c1 ends-min-hold T1 -> done
c2 acquire k keep 20s -> granted T2
c1 ends-min-hold T1 -> not-held
