# Tests the lock service as it runs in an arbiter, where its clients have different
# identities.

chapter nobody_uses_the_session_of_another
store shared
c1 open -> done
c2 open -> done
c1 acquire k -> granted T1
c2 steals c1
c2 renew -> lost
c2 close -> lost
c2 acquire j -> lost
c2 release -> not-held
c1 renew -> stands
key k held by c1

chapter a_session_of_ones_own_does_not_release_the_hold_of_another
store shared
c1 open -> done
c2 open -> done
c1 acquire k -> granted T1
c2 steals-hold c1
c2 renew -> gone
c2 release -> not-held
c1 renew -> stands
key k held by c1
c1 release -> done
key k held by nobody

chapter a_session_that_was_made_up_is_refused
store shared
c1 open -> done
c1 invents-session
c1 renew -> lost
c1 close -> lost

chapter a_repeated_acquire_finds_its_grant
store shared
c1 open -> done
c1 acquire k -> granted T1
c1 acquire k again -> granted T2
T2 = T1
c1 renew -> stands
c1 release -> done
key k held by nobody

chapter a_repeated_acquire_that_waits_finds_its_grant
store shared
c1 open -> done
c1 acquire k -> granted T1
c1 acquire k again wait 10s -> granted T2
T2 = T1

chapter a_waiter_that_asks_again_keeps_its_place
store shared
c1 open 30s -> done
c2 open 30s -> done
c3 open 30s -> done
c1 acquire k -> granted T1
c2 acquire k wait 20s -> waiting
c3 acquire k wait 20s -> waiting
c2 forgets
c2 acquire k again wait 20s -> waiting
c1 release -> done
c2 hears -> granted T2
c2 release -> done
c3 hears -> granted T3

chapter a_grant_id_of_another_client_is_of_no_use
store shared
c1 open -> done
c2 open -> done
c1 acquire k shared -> granted T1
c2 steals-hold c1
c2 acquire k shared again -> granted T2
T1 < T2
c1 renew -> stands
c1 release -> done

chapter who_asks_again_elsewhere_keeps_what_is_granted_there
store shared
c1 open 30s -> done
c2 open 30s -> done
c1 acquire k -> granted T1
c2 acquire k wait 20s -> waiting
c3 acts-as c2
c3 open 30s -> done
c3 acquire k again wait 20s -> waiting
c1 release -> done
c3 hears -> granted T2
c2 leaves
pass 1s
c3 renew -> stands
key k held by c3
