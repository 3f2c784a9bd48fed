# Tests several clients that wait for the same key through one instance of the lock service.
# The service watches and polls the store only for the first of them, but must serve the
# others just as well.

chapter the_clients_of_one_service_are_served_in_order
one service
c1 open 60s -> done
c2 open 60s -> done
c3 open 60s -> done
c4 open 60s -> done
c1 acquire k -> granted T1
c2 acquire k wait 30s -> waiting
c3 acquire k wait 30s -> waiting
c4 acquire k wait 30s -> waiting
commits 5
c1 release -> done
c2 hears -> granted T2
c3 hears -> silence
commits 1
c2 release -> done
c3 hears -> granted T3
c4 hears -> silence
c3 release -> done
c4 hears -> granted T4
commits 2
T1 < T2
T2 < T3
T3 < T4

chapter a_wait_in_the_middle_ends_in_time
one service
c1 open 60s -> done
c2 open 60s -> done
c3 open 60s -> done
c4 open 60s -> done
c1 acquire k -> granted T1
c2 acquire k wait 30s -> waiting
c4 acquire k wait 30s -> waiting
c3 acquire k wait 3s -> busy c1 place 3
key k held by c1 waiting 2
c1 release -> done
c2 hears -> granted T2
c2 release -> done
c4 hears -> granted T4

chapter the_next_one_takes_over_when_the_first_leaves
one service
c1 open 60s -> done
c2 open 60s -> done
c3 open 60s -> done
c1 acquire k -> granted T1
c2 acquire k wait 50s -> waiting
c3 acquire k wait 50s -> waiting
c2 leaves -> done
key k held by c1 waiting 1
fault watch_lost
c1 release -> done
pass 2s
c3 hears -> granted T3

chapter the_next_one_takes_over_when_the_first_has_the_key
one service
c1 open 60s -> done
c2 open 60s -> done
c3 open 60s -> done
c1 acquire k -> granted T1
c2 acquire k wait 50s -> waiting
c3 acquire k wait 50s -> waiting
c1 release -> done
c2 hears -> granted T2
fault watch_lost
c2 release -> done
c3 hears -> silence
pass 2s
c3 hears -> granted T3

chapter many_shared_waiters_of_one_service_get_the_key_at_once
one service
c1 open 60s -> done
c2 open 60s -> done
c3 open 60s -> done
c4 open 60s -> done
c5 open 60s -> done
c6 open 60s -> done
c7 open 60s -> done
c8 open 60s -> done
c9 open 60s -> done
c10 open 60s -> done
c1 acquire k -> granted T1
c2 acquire k shared wait 50s -> waiting
c3 acquire k shared wait 50s -> waiting
c4 acquire k shared wait 50s -> waiting
c5 acquire k shared wait 50s -> waiting
c6 acquire k shared wait 50s -> waiting
c7 acquire k shared wait 50s -> waiting
c8 acquire k shared wait 50s -> waiting
c9 acquire k shared wait 50s -> waiting
c10 acquire k wait 50s -> waiting
c1 release -> done
c2 hears -> granted T2
c3 hears -> granted T3
c4 hears -> granted T4
c5 hears -> granted T5
c6 hears -> granted T6
c7 hears -> granted T7
c8 hears -> granted T8
c9 hears -> granted T9
c10 hears -> silence

chapter an_advance_of_the_epoch_ends_all_waits_of_a_service
one service
c1 open 60s -> done
c2 open 60s -> done
c3 open 60s -> done
c4 open 60s -> done
c1 acquire k -> granted T1
c2 acquire k wait 50s -> waiting
c3 acquire k wait 50s -> waiting
c4 acquire k wait 50s -> waiting
c5 advance now -> epoch 2
pass 100ms
c2 hears -> lost
c3 hears -> lost
c4 hears -> lost
