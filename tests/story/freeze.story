# Tests freezes, with which an operator stops new grants of all keys with a given prefix.
# The client c9 freezes the prefix t/n/, which all keys in this file have. Each client has
# its own instance of the lock service. The instances of the other clients do not know of the
# freeze at first.

chapter a_grant_that_was_decided_before_the_freeze_does_not_commit
c1 open 60s -> done
c1 acquire a -> granted T1
c9 freezes -> done
c1 acquire k -> failed frozen
key k held by nobody
c9 thaws -> done
c1 acquire k -> granted T2

chapter a_holder_goes_on_and_may_repeat_its_request
store shared
c1 open 60s -> done
c1 acquire k -> granted T1
c9 freezes -> done
c1 renew -> stands
c1 acquire k again -> granted T1
c1 release -> done
c1 acquire k -> failed frozen

chapter a_release_passes_a_frozen_key_to_nobody_and_the_queue_keeps_its_order
store shared
c1 open 60s -> done
c2 open 60s -> done
c3 open 60s -> done
c1 acquire k -> granted T1
c2 acquire k wait 50s -> waiting
c9 freezes -> done
c1 release -> done
c3 acquire k wait 50s -> waiting
pass 10s
key k held by nobody
c9 thaws -> done
pass 2s
c2 hears -> granted T2
c3 hears -> silence
c2 release -> done
c3 hears -> granted T3

chapter nor_does_the_last_reader
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k shared -> granted T1
c2 acquire k wait 10s -> waiting
c9 freezes -> done
c1 acquire k shared again -> granted T1
c1 release -> done
pass 11s
c2 hears -> failed frozen
key k held by nobody

chapter a_waiter_does_not_take_the_frozen_key_of_a_dead_holder
c1 open 60s -> done
c2 open 60s -> done
c1 acquire k -> granted T1
c2 acquire k wait 50s -> waiting
c9 freezes -> done
c1 dies
pass 10s
c2 hears -> silence
c9 thaws -> done
pass 2s
c2 hears -> granted T2

chapter a_freeze_whose_outcome_is_unknown_is_repeated_and_does_not_come_back
c1 open 600s -> done
c1 acquire a -> granted T1
fault unknown_late 12000
c9 freezes -> done
c9 freezes -> done
why tried again
c9 thaws -> done
c9 freezes -> done
c9 thaws -> done
c9 freezes -> done
c9 thaws -> done
c9 freezes -> done
c9 thaws -> done
c9 freezes -> done
calm
c1 acquire k -> failed frozen
c9 thaws -> done
pass 20s
c1 acquire k -> granted T2
