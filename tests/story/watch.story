# Tests watches, which report what happens to keys, and why.

chapter a_grant_and_its_release_are_reported
c1 open 60s -> done
c9 watches
c1 acquire k -> granted T1
c9 sees granted c1
c1 release -> done
c9 sees released c1
pass 5s
c9 sees nothing

chapter a_hand_over_is_one_event
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k -> granted T1
c9 watches
c2 acquire k wait 30s -> waiting
c9 sees queued c2
c1 release -> done
c2 hears -> granted T2
c9 sees handed-over c2

chapter shared_holders_after_an_exclusive_one_are_reported_after_its_release
c1 open 60s -> done
c2 open 60s -> done
c3 open 60s -> done
c1 acquire k -> granted T1
c2 acquire k shared wait 30s -> waiting
c3 acquire k shared wait 30s -> waiting
c9 watches
c1 release -> done
c2 hears -> granted T2
c3 hears -> granted T3
c9 sees released c1 handed-over c2 handed-over c3

chapter leaving_the_queue_and_dying_in_it_are_different_events
c1 open 60s -> done
c2 open 60s -> done
c3 open 60s -> done
c1 acquire k -> granted T1
c9 watches
c2 acquire k wait 30s -> waiting
c3 acquire k wait 30s -> waiting
c2 leaves -> done
c9 sees queued c2 queued c3 left c2
c3 close -> done
c9 sees wait-ended c3

chapter a_hold_that_ends_with_its_lease_is_not_reported_as_released
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k -> granted T1
c9 watches
c1 dies
c2 acquire k -> granted T2
c9 sees ended c1 granted c2

chapter an_advance_of_the_epoch_is_reported_as_the_cause
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k -> granted T1
c2 acquire k wait 30s -> waiting
c9 watches
c3 advance now -> epoch 2
c9 sees outdated c1 outdated c2

chapter a_watch_of_one_key_ignores_similar_keys
c1 open 60s -> done
c2 open 60s -> done
c9 watches k
c1 acquire k2 -> granted T1
c9 sees nothing
c2 acquire k -> granted T2
c9 sees granted c2
c1 release -> done
c9 sees nothing

chapter a_renewal_is_no_event
c1 open 60s -> done
c1 acquire k -> granted T1
c9 watches
c1 renew -> stands
pass 2s
c9 sees nothing

chapter a_watch_costs_no_commit
c1 open 60s -> done
c1 acquire k -> granted T1
commits 2
c9 watches
pass 10s
commits 0
c1 release -> done
c9 sees released c1
commits 1

chapter a_restore_is_reported_as_missed_events
c1 open 60s -> done
c1 acquire k -> granted T1
snapshot
c9 watches
restore epoch
pass 2s
c9 sees missed
