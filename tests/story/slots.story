# Tests slots, which let a fixed number of jobs run at once. Each slot is an ordinary key,
# such as k/slot-1. If a lock class has slots, its jobs may lock only those keys.

chapter a_class_with_two_slots_has_no_third_holder
c1 open -> done
c2 open -> done
c3 open -> done
c1 acquire k/slot-1 two-slots -> granted T1
c2 acquire k/slot-2 two-slots -> granted T2
c3 acquire k/slot-2 two-slots -> busy c2
c3 acquire k/slot-3 two-slots -> failed denied
c3 acquire k two-slots -> failed denied
c3 acquire k/slot-0 two-slots -> failed denied
c3 acquire k/slot-01 two-slots -> failed denied
c3 acquire k/slot-1x two-slots -> failed denied
c3 acquire k/slot-4294967297 two-slots -> failed denied
c1 release last -> done
c3 acquire k/slot-1 two-slots shared -> failed denied
c3 acquire k/slot-1 two-slots -> granted T3
T1 < T3
