# SPDX-License-Identifier: Apache-2.0
"""The cases of the conformance suite. @case names the rules of docs/protocol.md that a case
tests."""

import random
import signal
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from dataclasses import dataclass

from proxy import DROP, UNAVAILABLE, ask
from scene import ARBITERS, FOLDER, PATIENCE, TLS_PORT, until

ALONE, TOGETHER = ["alone"], ["together"]
BOTH = ALONE + TOGETHER
TTL = 8  # seconds, for a client unless the case chooses another TTL


@dataclass
class Case:
    function: object
    rules: list
    sessions: list
    exclusion: object  # a context manager in which the case runs


CASES = []  # the cases start in this order, so the long ones come first


def case(rules="", sessions=ALONE, one_at_a_time=False):
    """`one_at_a_time` keeps the clients from running this case together. It is for a case whose
    load comes so late that admission.py cannot measure it."""
    exclusion = threading.Lock() if one_at_a_time else nullcontext()
    return lambda function: CASES.append(Case(function, rules.split(), sessions, exclusion))


def check_deadline(client, key, latest):
    """Checks that the client's deadline is not after latest(). A busy machine cannot make
    this fail."""
    asked_at = time.monotonic()
    _, left = client.state(key)
    excess = asked_at + left - latest()
    assert not left or excess <= 0, f"the deadline is {excess:.2f} s too late"


def throughout(seconds, check):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        check()
        time.sleep(0.1)


def run(*command):
    result = subprocess.run(command, capture_output=True, text=True)
    assert result.returncode == 0, result.stderr
    return result.stdout.strip()


# ---- what the rules are for


@case("S7")
def a_holder_that_is_stopped_for_30_s_is_fenced_and_its_late_write_refused(scene):
    key, table = scene.key, scene.name
    run("psql", "-Xc", f"CREATE TABLE {table} (token bigint)")
    run("lockfence", "pg", "init", "--key", key, table)
    old, new = scene.client(ttl=15), scene.client(ttl=60)
    tokens = [old.hold(key)]
    assert old.sql("claim", key) == old.sql("write", key) == "ok"
    old.signal(signal.SIGSTOP)
    wakes_at = time.monotonic() + 30
    tokens.append(new.hold(key, wait=60))
    assert new.sql("claim", key) == new.sql("write", key) == "ok"
    time.sleep(max(wakes_at - time.monotonic(), 0))
    scene.proxy.on("renew", scene.proxy.silence)  # the client must notice the loss by itself
    old.send("ask", key)
    old.signal(signal.SIGCONT)
    assert old.expect("state", key)[1:] == ["not-held", "0"]
    old.expect("fence", key)
    assert old.sql("write", key) == old.sql("claim", key) == "stale"
    assert run("psql", "-XAtc", f"SELECT token FROM {table} ORDER BY 1").split() == [
        str(token) for token in tokens
    ]
    assert old.release(key) == "lost"
    assert scene.holder_token(key) == tokens[1]


@case("S8 L1 L8", TOGETHER)
def one_request_renews_500_keys_through_a_force_release_and_a_killed_arbiter(scene):
    arbiter, path = scene.start_arbiter()
    scene.use_arbiters([path, ARBITERS[1]])
    client = scene.client(ttl=15)
    keys = [f"t/{scene.name}/partition-{number}" for number in range(500)]
    tokens = []
    for first in range(0, len(keys), 10):
        for key in keys[first : first + 10]:
            client.begin(key)
        tokens += [client.token(key) for key in keys[first : first + 10]]
    held_at = time.monotonic()
    scene.force(keys[7], tokens[7])
    client.expect("fence", keys[7])
    arbiter.kill()
    time.sleep(15)
    scene.await_renewals(1)
    renewals = [each for each in scene.proxy.answered("renew", 200) if each.received_at > held_at]
    assert len({each.name for each in scene.proxy.seen("renew")}) == 1, "several sessions"
    assert all(len(each.members["holds"]) >= 499 for each in renewals)
    assert sum("stands" in hold for hold in renewals[-1].answer[1]["holds"]) == 499
    assert len(renewals[-1].members["holds"]) == 499, "the forced key is still listed"
    assert renewals[-1].members["holds"] == renewals[-2].members["holds"], "the order changes"
    # There is one renewal for each third of the TTL, and a slow renewal may be sent twice.
    assert len(renewals) <= 2 * ((time.monotonic() - held_at) / 5 + 1)
    assert [key for key in keys if not client.holds(key)] == [keys[7]]
    client.hold(scene.key)  # rule L8: the session is full


# After ten idle seconds, the renewals and their hedges make 200 TLS handshakes with the proxy.
@case("L1 L2", one_at_a_time=True)
def a_hundred_sessions_outlive_a_silent_arbiter(scene):
    client = scene.client(ttl=30)
    keys = [f"{scene.key}-{number}" for number in range(100)]
    for key in keys:
        client.hold(key)
    scene.proxy.rule = lambda each: each.forward() if each.index else scene.proxy.silence()
    time.sleep(30)
    assert all(client.holds(key) for key in keys)


@case("S2 L1 L6", BOTH)
def rivals_take_turns_while_requests_are_delayed_dropped_repeated_and_reordered(scene):
    dice = random.Random(scene.name)

    def start_proxy(exchange):
        time.sleep(dice.choice([0, 0, 0.05, 0.3]))
        fate = dice.choice(["lose request", "lose answer", "repeat", *["pass"] * 7])
        if fate == "repeat":
            first = exchange.forward()
            second = exchange.forward()
            # The second answer to a release is that for a forced hold, which has its own case.
            return first if exchange.kind == "release" else second
        answer = DROP if fate == "lose request" else exchange.forward()
        return DROP if fate == "lose answer" else answer

    def take_turns(client):
        for _ in range(3):
            token = client.hold(scene.key, wait=60)
            assert working.acquire(blocking=False), "two clients hold the key"
            tokens.append(token)
            time.sleep(0.1)
            assert scene.holder_token(scene.key) == token
            working.release()
            assert client.release(scene.key) == "ok"

    clients = [scene.client(ttl=15) for _ in range(2)]
    working, tokens = threading.Lock(), []
    scene.proxy.rule = start_proxy
    with ThreadPoolExecutor() as pool:
        list(pool.map(take_turns, clients))
    assert tokens == sorted(set(tokens))


@case("L7", TOGETHER)
def a_release_that_has_failed_is_repeated_while_the_session_lives(scene):
    client = scene.client(ttl=15)
    client.hold(scene.key)
    client.hold(scene.other_key)
    scene.proxy.on("release", lambda _: UNAVAILABLE)
    assert client.release(scene.key) == "unavailable"
    scene.proxy.heal()
    scene.take_over(scene.key)
    assert client.holds(scene.other_key)


def count_release_turns(client, proxy):
    """Returns the length of the longest series of releases in which each release was first
    sent after the previous release had failed. Unlike the total time, this number does not
    grow on a busy machine."""
    first_sent_at = {each.name: each.received_at for each in reversed(proxy.seen("release"))}
    turns, turn_ended_at = 0, 0
    for failed_at, text in client.transcript:
        if not text.startswith("says released"):
            continue
        sent_at = first_sent_at.get(text.split()[2], failed_at)
        # A client retries a release for 10 s (rule L1). If a release seems to fail much
        # sooner, then the proxy has read its request late, and its start is unknown.
        if turn_ended_at < sent_at < failed_at - 5:
            turns, turn_ended_at = turns + 1, failed_at
    return turns


@case("L1", BOTH)
def releases_without_any_arbiter_do_not_wait_for_each_other(scene):
    client = scene.client(ttl=120)
    keys = [f"{scene.key}-{number}" for number in range(40)]
    for key in keys:
        client.hold(key)
    scene.proxy.rule = lambda _: UNAVAILABLE
    for key in keys:
        client.send("release", key)
    pending = set(keys)
    while pending:
        ended = until(
            "a release ends", lambda: {key for key in pending if client.has_said("released", key)}
        )
        assert {client.expect("released", key)[1] for key in ended} == {"unavailable"}
        pending -= ended
    # A client may send eight releases at first, and all the others as soon as one of these
    # has failed. So the releases time out in two consecutive batches ("turns"), or in three
    # if a request is very late. A client that never sent more than eight at a time would
    # need five turns for the 40 keys.
    turns = count_release_turns(client, scene.proxy)
    assert turns <= 3, f"the releases have timed out in {turns} turns"


@case("L2")
def silent_arbiters_get_few_attempts(scene):
    scene.proxy.rule = scene.proxy.silence
    scene.client(ttl=60).begin(scene.key)
    [first, *_] = until("the client asks", scene.proxy.seen)
    # The attempts begin after at least 0, 3, 9, 15 and 21 s, and the request ends after 25 s.
    time.sleep(25)
    assert len(scene.proxy.seen(first.kind)) <= 5


@case("L2")
def the_fifth_arbiter_is_asked_if_four_are_silent(scene):
    scene.use_arbiters(5 * ARBITERS[:1])
    scene.proxy.rule = lambda each: each.forward() if each.index == 4 else scene.proxy.silence()
    assert scene.client(ttl=60).hold(scene.key) == scene.holder_token(scene.key)


@case("L2")
def failover_allows_a_waiter_one_long_poll_for_all_silent_arbiters(scene):
    def fall_silent(exchange):
        is_waiting = scene.proxy.answered("acquire", 202)
        return scene.proxy.silence() if is_waiting and exchange.index < 3 else exchange.forward()

    scene.use_arbiters(4 * ARBITERS[:1])
    scene.proxy.on("acquire", fall_silent)
    rival = scene.take_over(scene.key)
    client = scene.client(ttl=60)
    client.begin(scene.key, wait=120)
    until("the client waits", lambda: scene.proxy.answered("acquire", 202))
    scene.give_back(scene.key, rival)
    assert client.token(scene.key) == scene.holder_token(scene.key)


@case("L1 L2")
def failover_begins_no_round_early_while_an_attempt_is_open(scene):
    scene.proxy.rule = lambda each: UNAVAILABLE if each.index else scene.proxy.silence()
    scene.client(ttl=60).begin(scene.key)
    [first, *_] = until("the client asks", scene.proxy.seen)
    # The attempts are at least 3 s apart, and the request ends after 25 s.
    time.sleep(25)
    assert len(scene.proxy.seen(first.kind)) <= 9


@case("L1 L2", BOTH)
def failover_delays_a_start_by_at_most_5_s(scene):
    def time_start(key):
        client = scene.client(ttl=60)
        began_at = time.monotonic()
        client.hold(key, wait=60)
        return time.monotonic() - began_at

    for name, fault in ("dead", lambda: DROP), ("silent", scene.proxy.silence):
        scene.proxy.rule = lambda each, fault=fault: each.forward() if each.index else fault()
        # A busy machine adds delays of its own, so the best of five starts counts.
        assert any(time_start(f"{scene.key}-{name}-{number}") <= 5 for number in range(5)), name


@case("L1")
def failover_leaves_an_address_that_answers_everything_with_200(scene):
    def mislead_at(index):
        scene.proxy.rule = lambda each: (200, {}) if each.index == index else each.forward()

    mislead_at(0)
    client = scene.client(ttl=15)
    client.hold(scene.key, wait=10)
    mislead_at(1)
    until("it renews elsewhere", lambda: any(e.index == 0 for e in scene.proxy.seen("renew")))
    client.hold(scene.other_key)
    mislead_at(0)
    assert client.release(scene.key) == "ok"
    assert scene.take(scene.key)


@case("L2")
def failover_takes_a_release_past_two_silent_arbiters(scene):
    scene.use_arbiters(3 * ARBITERS[:1])
    client = scene.client(ttl=60)
    client.hold(scene.key)
    scene.proxy.rule = lambda each: each.forward() if each.index == 2 else scene.proxy.silence()
    assert client.release(scene.key) == "ok"
    assert scene.take(scene.key)


@case("L2 S5")
def failover_leaves_an_arbiter_that_is_too_slow_to_confirm_a_grant(scene):
    def answer_late(exchange):
        answer = exchange.forward()
        time.sleep(0 if exchange.index else 2.5)  # more than a third of the TTL
        return answer

    scene.proxy.rule = answer_late
    assert scene.client(ttl=7).hold(scene.key) == scene.holder_token(scene.key)


@case("L1")
def failover_obeys_retry_after_up_to_4_s(scene):
    def refuse_first_round(exchange):
        exchange.retry_after = 3600 if exchange.number == 1 else 0
        return UNAVAILABLE if exchange.number <= 2 else exchange.forward()

    scene.proxy.on("acquire", refuse_first_round)
    scene.client(ttl=60).hold(scene.key, wait=120)
    first, _, third, *_ = scene.proxy.seen("acquire")
    assert third.received_at - first.received_at >= 4


@case("L2")
def slow_answers_cause_no_early_hedges(scene):
    def answer_late(exchange):
        time.sleep(2.5)
        return exchange.forward()

    scene.use_arbiters(3 * ARBITERS[:1])
    scene.proxy.rule = answer_late
    client = scene.client(ttl=60)
    client.hold(scene.key)
    client.hold(scene.other_key)
    # On a busy machine the second address may be asked. The third is due only after 9 s.
    assert all(each.index < 2 for each in scene.proxy.seen())


@case("L1")
def a_try_without_any_arbiter_ends_as_unavailable(scene):
    scene.proxy.rule = lambda _: DROP
    assert scene.client().acquire(scene.key) == "unavailable"


@case()
def a_server_without_the_right_name_or_ca_is_told_nothing(scene):
    ours, clients = "spiffe://example.org/host/a", []
    scene.use_arbiters(ARBITERS, certificate="spiffe")
    for settings in (
        {"ca": FOLDER / "ca.pem"},
        {"ca": FOLDER / "ca.pem", "arbiter_id": f"{ours}/other"},
        {"ca": FOLDER / "other-ca.pem", "arbiter_id": ours},
    ):
        clients.append(scene.client(settings=settings))
        clients[-1].begin(scene.key)
    assert all(isinstance(client.result(scene.key), str) for client in clients)
    assert not scene.proxy.seen()
    settings = {"credentials": "host.pem", "arbiter_id": f"spiffe://example.org/b,{ours}"}
    scene.client(settings=settings).hold(scene.key)


# ---- safety


@case("S1")
def what_a_proxy_answers_grants_nothing(scene):
    scene.take_over(scene.key)
    grant = {"token": "1", "grant": "1" * 32, "session": "1" * 32, "ttl_ms": 8000}
    answers = [(200, {}), (201, {}), (202, grant)]
    scene.proxy.on("acquire", lambda each: answers.pop() if answers else each.forward())
    assert scene.client().acquire(scene.key, wait=8) == "busy"


@case("S1")
def what_a_proxy_answers_renews_nothing(scene):
    client = scene.client()
    client.hold(scene.key)
    scene.proxy.on("renew", lambda _: (200, {"status": "ok"}))
    scene.take_over(scene.key)
    assert not client.holds(scene.key)


@case("S2")
def each_acquisition_has_a_new_grant_id(scene):
    for client in scene.client(), scene.client():
        for _ in range(2):
            client.hold(scene.key)
            assert client.release(scene.key) == "ok"
    assert len({each.members["grant"] for each in scene.proxy.seen("acquire")}) == 4


@case("S3")
def a_late_answer_does_not_lengthen_the_lease(scene):
    def answer_late(exchange):
        if exchange.number > 1:
            return scene.proxy.silence()
        answer = exchange.forward()
        time.sleep(1)
        return answer

    def is_fenced():
        check_deadline(client, scene.key, lambda: first.received_at + TTL * 127 / 128)
        return client.has_said("fence", scene.key)

    client = scene.client()
    client.hold(scene.key)
    scene.proxy.on("renew", answer_late)
    first = until("the client renews", lambda: scene.proxy.seen("renew"))[0]
    until("the fence comes", is_fenced)


@case("S3 S4 L1", BOTH)
def a_grant_whose_answer_was_lost_is_found_again_and_counts_from_the_first_attempt(scene):
    def lose_first_answer(exchange):
        answer = exchange.forward()
        if exchange.number > 1:
            return answer
        lost.append(answer)
        time.sleep(1)
        return DROP

    def latest():
        began = scene.proxy.seen("open") or scene.proxy.seen("acquire")[:1]
        return max(each.received_at for each in began + scene.proxy.seen("renew")) + 15

    lost = []
    scene.proxy.on("acquire", lose_first_answer)
    client = scene.client(ttl=15)
    token = client.hold(scene.key)
    check_deadline(client, scene.key, latest)
    assert token == int(lost[0][1]["token"])


@case("S5 L4", BOTH)
def a_grant_that_has_expired_on_its_way_starts_no_work(scene):
    def hold_back(exchange):
        is_first = exchange.kind == "acquire" and exchange.number == 1
        if is_first or not scene.proxy.seen("acquire"):
            answer = exchange.forward()
            if is_first:
                may_pass.wait(PATIENCE)
            return answer
        may_pass.wait(PATIENCE)
        return exchange.forward()

    may_pass = threading.Event()
    scene.proxy.rule = hold_back
    client = scene.client(ttl=6)
    client.begin(scene.key, wait=120)
    until("the key is granted", lambda: scene.holder_token(scene.key))
    rival = scene.take_over(scene.key)
    may_pass.set()
    until(
        "the client waits again",
        lambda: scene.records(scene.key, "waiter") or client.has_said("granted", scene.key),
    )
    assert not client.has_said("granted", scene.key), "it works beside the rival"
    scene.give_back(scene.key, rival)
    assert client.token(scene.key) > int(rival["token"])


@case("S6 S7")
def a_suspension_counts_and_the_client_knows_it_at_once(scene):
    client = scene.client(ttl=15, can_suspend=True)
    client.hold(scene.key)
    assert client.holds(scene.key)
    scene.suspend()
    assert client.state(scene.key) == (False, 0)
    client.expect("fence", scene.key)


@case("S7 L3", BOTH)
def doubt_and_fence_come_before_the_deadline_while_all_arbiters_are_silent(scene):
    client = scene.client(ttl=12)
    client.hold(scene.key)
    scene.proxy.rule = scene.proxy.silence
    assert client.expect("doubt|fence", scene.key) == ["doubt"]
    client.expect("fence", scene.key)
    # The client's deadline counts from its last successful request. Usually that is the
    # request for the key. But if the grant was slow, the client has renewed at once (rule
    # S5), before the arbiters fell silent.
    requests = scene.proxy.seen("open", "acquire")[:1] + scene.proxy.answered("renew", 200)
    deadline = max(each.received_at for each in requests) + 12
    assert time.monotonic() < deadline, "the fence comes after the deadline"
    assert not client.state(scene.key)[0]


@case("S8", BOTH)
def a_forced_key_of_a_fenced_class_is_fenced_alone(scene):
    client = scene.client()
    token = client.hold(scene.key)
    client.hold(scene.other_key)
    scene.force(scene.key, token)
    client.expect("fence", scene.key)
    assert client.state(scene.key) == (False, 0)
    assert client.release(scene.key) == "lost"
    scene.await_renewals(1)
    assert client.holds(scene.other_key)


@case()
def a_release_that_finds_no_hold_is_a_loss_unless_an_attempt_was_unanswered(scene):
    client = scene.client(ttl=120)  # no renewal tells the client of the loss
    scene.force(scene.key, client.hold(scene.key))
    result = client.release(scene.key)
    # On a busy machine, the client may have sent a second attempt (rule L2).
    if result != "lost":
        until("a second attempt explains the success", lambda: scene.proxy.seen("release")[1:])

    def lose_success(exchange):
        answer = exchange.forward()
        return DROP if answer[0] == 204 else answer

    client.hold(scene.other_key)
    scene.proxy.on("release", lose_success)
    assert client.release(scene.other_key) == "ok"


@case("S9", TOGETHER)
def the_end_of_a_session_leaves_no_time(scene):
    client = scene.client(ttl=12)
    client.hold(scene.key)
    client.hold(scene.other_key)
    session = scene.records(scene.key, "hold")[0]["session"]
    secret = scene.proxy.seen("acquire")[0].members["secret"]
    ask(ARBITERS[0], "DELETE", f"/v1/sessions/{session}?secret={secret}")
    for key in scene.key, scene.other_key:
        client.expect("fence", key)
        assert client.state(key) == (False, 0)
    client.hold(f"{scene.key}/next")  # the program's session stays usable


@case("S9 S11", TOGETHER)
def a_forced_key_of_an_advisory_class_fences_its_whole_session(scene):
    client = scene.client(ttl=12, lock_class="advisory")
    token = client.hold(scene.key)
    client.hold(scene.other_key)
    scene.force(scene.key, token)
    refusal = until("a renewal is refused", lambda: scene.proxy.answered("renew", 410))[0]
    for key in scene.key, scene.other_key:
        client.expect("fence", key)
    assert time.monotonic() < refusal.received_at + 4, "it has waited for its deadline"
    assert not scene.take(scene.key)
    assert client.release(scene.key) == "lost"
    assert scene.take(scene.key)


@case("S9")
def the_end_of_the_session_of_one_key_leaves_it_no_time(scene):
    client = scene.client(ttl=12)
    client.hold(scene.key)
    client.hold(scene.other_key)
    session = scene.records(scene.key, "hold")[0]["session"]
    secret = scene.proxy.seen("acquire")[0].members["secret"]
    ask(ARBITERS[0], "DELETE", f"/v1/sessions/{session}?secret={secret}")
    client.expect("fence", scene.key)
    assert client.state(scene.key) == (False, 0)
    assert client.holds(scene.other_key)


@case("S10")
def a_renewal_that_succeeds_after_the_fence_brings_nothing_back(scene):
    def answer_after_the_fence(exchange):
        answer = exchange.forward()
        is_fenced.wait(PATIENCE)
        return answer

    def is_not_held():
        assert not client.state(scene.key)[0], "the hold is back"

    is_fenced = threading.Event()
    client = scene.client()
    client.hold(scene.key)
    scene.proxy.on("renew", answer_after_the_fence)
    client.expect("fence", scene.key)
    is_fenced.set()
    throughout(2, is_not_held)
    assert client.release(scene.key) == "lost"


@case("S11", BOTH)
def a_fence_releases_nothing(scene):
    client = scene.client()
    client.hold(scene.key)
    scene.proxy.on("renew", lambda _: UNAVAILABLE)
    client.expect("fence", scene.key)
    scene.take_over(scene.key)
    assert not scene.proxy.seen("release", "close", "withdraw")
    assert client.state(scene.key) == (False, 0)


@case("S12", TOGETHER)
def the_release_of_one_key_keeps_the_others(scene):
    client = scene.client()
    client.hold(scene.key)
    token = client.hold(scene.other_key)
    assert client.release(scene.key) == "ok"
    assert not client.state(scene.key)[0]
    assert scene.take(scene.key)
    assert scene.proxy.seen("release")[0].members.get("last", "false") == "false"
    scene.await_renewals(1)
    assert client.holds(scene.other_key) and scene.holder_token(scene.other_key) == token


# ---- liveness


@case("L1", BOTH)
def errors_of_one_address_lead_to_the_next(scene):
    errors = [UNAVAILABLE, (502, {}), (404, {}), DROP]
    client = scene.client(ttl=60)
    for number, error in enumerate(errors):
        scene.proxy.rule = lambda each, n=number, error=error: (
            error if each.index == n % 2 else each.forward()
        )
        client.hold(scene.key)
        assert client.release(scene.key) == "ok"


@case("L1")
def clients_begin_at_different_addresses(scene):
    for _ in range(30):  # by chance, this fails once in 500 million runs
        client = scene.client(ttl=60, settings={"credentials": "host.pem", "store_order": None})
        client.hold(scene.key)
        assert client.release(scene.key) == "ok"
        if {each.index for each in scene.proxy.seen("acquire")} == {0, 1}:
            return
    raise AssertionError("all clients have asked the same arbiter")


@case("L2")
def a_silent_arbiter_costs_no_lock(scene):
    client = scene.client()
    token = client.hold(scene.key)
    silent = scene.proxy.seen("acquire")[-1].index
    scene.proxy.rule = lambda each: scene.proxy.silence() if each.index == silent else each.forward()
    scene.await_renewals(3)
    assert client.holds(scene.key) and scene.holder_token(scene.key) == token


@case("L2 L4", BOTH)
def a_waiter_keeps_its_place_for_longer_than_its_ttl(scene):
    rival = scene.take_over(scene.key)
    client = scene.client(ttl=6)
    client.begin(scene.key, wait=120)
    [before] = until("the client waits", lambda: scene.records(scene.key, "waiter"))
    time.sleep(8)
    assert [each["created"] for each in scene.records(scene.key, "waiter")] == [before["created"]]
    assert {each.index for each in scene.proxy.seen("acquire")} == {0}
    scene.give_back(scene.key, rival)
    assert client.token(scene.key) == scene.holder_token(scene.key)
    assert client.holds(scene.key)


@case("L3")
def doubt_is_withdrawn_when_a_renewal_succeeds_in_time(scene):
    client = scene.client(ttl=12)
    client.hold(scene.key)
    scene.proxy.on("renew", lambda _: UNAVAILABLE)
    client.expect("doubt", scene.key)
    scene.proxy.heal()
    assert client.expect("sure|fence", scene.key) == ["sure"]
    assert client.release(scene.key) == "ok"


@case("L4", BOTH)
def a_waiter_that_was_stopped_beyond_its_ttl_waits_again(scene):
    rival = scene.take_over(scene.key)
    client = scene.client(ttl=6)
    client.begin(scene.key, wait=120)
    until("the client waits", lambda: scene.records(scene.key, "waiter"))
    client.signal(signal.SIGSTOP)
    until("it has lost its place", lambda: not scene.records(scene.key, "waiter"))
    client.signal(signal.SIGCONT)
    until("it waits again", lambda: scene.records(scene.key, "waiter"))
    scene.give_back(scene.key, rival)
    assert client.token(scene.key) == scene.holder_token(scene.key)


@case("L5", BOTH)
def a_cancelled_wait_leaves_the_queue(scene):
    rival = scene.take_over(scene.key)
    client = scene.client(ttl=120)
    client.begin(scene.key, wait=120)
    until("the client waits", lambda: scene.records(scene.key, "waiter"))
    client.send("cancel", scene.key)
    assert client.result(scene.key) == "cancelled"
    until("it has left", lambda: not scene.records(scene.key, "waiter"))
    scene.give_back(scene.key, rival)
    scene.take_over(scene.key)


@case("L5", BOTH)
def a_wait_that_is_cancelled_while_its_grant_is_on_its_way_frees_the_key(scene):
    client = scene.client(ttl=120)
    client.hold(scene.other_key)
    scene.proxy.on("acquire", lambda each: each.forward() and scene.proxy.silence())
    client.begin(scene.key, wait=120)
    until("the key is granted", lambda: scene.holder_token(scene.key))
    client.send("cancel", scene.key)
    assert client.result(scene.key) == "cancelled"
    scene.take_over(scene.key)
    assert client.holds(scene.other_key)


@case("L2 L5", BOTH)
def cancelled_waits_delay_no_renewal_while_an_arbiter_is_silent(scene):
    keys = [f"{scene.key}-{number}" for number in range(24)]
    for key in keys:
        scene.take_over(key)
    client = scene.client(ttl=30)  # a second for each key is more than the time until the fence
    client.hold(scene.key)
    for key in keys:
        client.begin(key, wait=120)
    until("the client waits", lambda: all(scene.records(key, "waiter") for key in keys))
    scene.proxy.rule = lambda each: each.forward() if each.index else scene.proxy.silence()
    for key in keys:
        client.send("cancel", key)
    assert {client.result(key) for key in keys} == {"cancelled"}
    scene.await_renewals(1)
    assert client.holds(scene.key)


@case("L2 L6", BOTH)
def a_copy_of_a_request_that_arrives_after_the_release_takes_no_key(scene):
    client = scene.client(ttl=120)
    client.hold(scene.other_key)
    scene.proxy.on("acquire", lambda e: scene.proxy.silence() if e.number == 2 else e.forward())
    client.hold(scene.key)
    assert client.release(scene.key) == "ok"
    assert scene.proxy.seen("acquire")[1].forward()[0] != 201
    assert scene.take(scene.key)


@case("L8", TOGETHER)
def keys_of_two_clusters_get_one_session_each(scene):
    client = scene.client()
    keys = [f"{tenant}/{scene.name}/{number}" for number in range(2) for tenant in "te"]
    for key in keys:
        client.hold(key)
    scene.await_renewals(2)
    assert len({scene.records(key, "hold")[0]["session"] for key in keys}) == 2
    assert all(client.holds(key) for key in keys)


@case("L9")
def credentials_are_read_again_for_a_new_connection(scene):
    client = scene.client(ttl=12)
    client.hold(scene.key)
    scene.give_certificate("spiffe")
    scene.proxy.rule = lambda each: DROP if each.sender == "host" else each.forward()
    scene.await_renewals(2)
    assert client.holds(scene.key)


@case("L9")
def credentials_are_read_again_after_a_401(scene):
    refusal = 401, {"title": "denied", "status": 401, "code": "denied", "detail": "expired"}
    client = scene.client()
    client.hold(scene.key)
    scene.give_certificate("spiffe")
    scene.proxy.rule = lambda each: refusal if each.sender == "host" else each.forward()
    client.hold(scene.other_key)
    scene.await_renewals(2)
    assert client.holds(scene.key)
    scene.proxy.rule = lambda _: refusal
    assert client.acquire(f"{scene.key}/next") == "denied"


@case("L9")
def the_token_of_a_pod_is_read_again(scene):
    file = scene.folder / "token"
    file.write_text("first\n")
    client = scene.client(ttl=60, settings={"ca": (FOLDER / "ca.pem").read_text(), "token_file": file})
    client.hold(scene.key)
    file.write_text("second")
    assert client.release(scene.key) == "ok"
    sent = [each.authorization for each in scene.proxy.seen("acquire", "release")]
    assert sent == ["Bearer first", "Bearer second"]


# ---- without faults


@case()
def clients_on_the_socket_and_on_tls_exclude_each_other(scene):
    key = f"t/{scene.name}/50%25:a+b@c"
    local = scene.client(ttl=60, store=f"unix:{ARBITERS[1]}")
    remote = scene.client(ttl=60, store=f"https://127.0.0.1:1,https://127.0.0.1:{TLS_PORT}")
    first = local.hold(key)
    [record] = scene.records(key.replace("%", "%25"), "hold")
    assert (record["key"], int(record["token"])) == (key, first)
    assert remote.acquire(key) == remote.acquire(key, wait=1) == "busy"
    remote.begin(key, wait=60)
    assert local.release(key) == "ok"
    assert remote.token(key) > first
    assert remote.release(key) == "ok"
    assert local.hold(scene.name) == scene.holder_token(f"local/default/{scene.name}")


@case("", BOTH)
def shared_holders_keep_out_only_exclusive_ones(scene):
    clients = scene.client(), scene.client()
    for client in clients:
        client.hold(scene.key, mode="shared")
    scene.await_renewals(2)
    for client in clients:
        assert not scene.take(scene.key)
        assert client.release(scene.key) == "ok"
    assert scene.take(scene.key)


@case("L10", BOTH)
def the_last_release_closes_the_session(scene):
    client = scene.client(ttl=120)
    client.hold(scene.key)
    session = scene.records(scene.key, "hold")[0]["session"]
    members = {"secret": scene.proxy.seen("acquire")[0].members["secret"]}
    assert ask(ARBITERS[0], "PUT", f"/v1/sessions/{session}")[0] == 410, "it has no secret"
    assert client.release(scene.key) == "ok"
    until("it is gone", lambda: ask(ARBITERS[0], "PUT", f"/v1/sessions/{session}", members)[0] == 410)


def problem(status, code, **members):
    return status, {"title": code, "status": status, "code": code, "detail": "test"} | members


def refuse_at_next_arbiter(scene, refusal):
    """From now on, whichever arbiter is asked next refuses everything. The other one works."""

    def rule(exchange):
        asked.append(exchange.index)
        return refusal if exchange.index == asked[0] else exchange.forward()

    asked = []
    scene.proxy.rule = rule


@case("L11")
def one_odd_arbiter_refuses_no_key(scene):
    client = scene.client(ttl=60)
    for refusal in problem(503, "sealed", foreign=True), problem(401, "denied"):
        refuse_at_next_arbiter(scene, refusal)
        client.hold(f"{scene.key}/{refusal[0]}")


@case("L11")
def one_odd_arbiter_ends_no_session(scene):
    client = scene.client(ttl=12)
    client.hold(scene.key)
    refuse_at_next_arbiter(scene, problem(410, "lost", foreign=True))
    until("a renewal is refused", lambda: scene.proxy.answered("renew", 410))
    scene.await_renewals(1)
    assert client.holds(scene.key)


@case("L11")
def a_release_fails_only_if_most_arbiters_do_not_know_its_session(scene):
    refusal = 412, {"code": "not-held", "detail": "test", "foreign": True}
    client = scene.client(ttl=120)
    client.hold(scene.key)
    client.hold(scene.other_key)
    refuse_at_next_arbiter(scene, refusal)
    assert client.release(scene.key) == "ok"
    assert scene.take(scene.key)
    scene.proxy.rule = lambda _: refusal
    assert client.release(scene.other_key) == "lost"


@case("L11")
def a_real_seal_needs_no_majority(scene):
    client = scene.client()
    refuse_at_next_arbiter(scene, problem(503, "sealed"))
    assert client.acquire(scene.key) == "unavailable"


@case()
def refusals_have_their_kinds(scene):
    assert scene.client(lock_class="missing").acquire(scene.key) == "config"
    assert scene.client(lock_class="closed").acquire(scene.key) == "denied"
    client = scene.client(ttl=60, lock_class="small")
    assert client.acquire(f"t/{scene.name}/a*b") == "invalid"
    client.hold(scene.key)
    assert client.acquire(scene.other_key) == "quota"
    freeze = {"prefix": f"f/{scene.name}", "until_ms": int(time.time() + 600) * 1000, "why": "test"}
    assert ask(ARBITERS[0], "PUT", "/v1/freezes", freeze)[0] == 200
    assert client.acquire(f"f/{scene.name}/key") == "frozen"


# ---- epochs


def name_a_store(scene):
    """Lets all grants name the same store, and returns its id."""
    store = "5" * 32

    def name_store(exchange):
        status, members = exchange.forward()
        return status, members | {"store_id": store}

    scene.proxy.on("acquire", name_store)
    return store


@case("S13")
def the_epoch_of_a_grant_is_saved_for_the_host(scene):
    store, other = name_a_store(scene), f"{'a' * 32}=1005"
    client = scene.client(ttl=60, variables={"HOLDFAST_RULES": scene.folder / "rules"})
    file = scene.folder / "holdfast0.yaml.epochs"
    file.write_text(f"damaged,{other}\n")
    epoch = int(client.hold(scene.key)) >> 48
    assert file.read_text() == f"{store}={epoch},{other}\n"
    assert file.stat().st_mode & 0o777 == 0o644


@case("S13")
def an_epoch_that_the_host_cannot_save_is_kept_in_a_private_folder(scene):
    store, folder = name_a_store(scene), scene.folder / "rules"
    first, second, third = (scene.client(ttl=60, variables={"HOLDFAST_RULES": folder}) for _ in range(3))
    (scene.folder / "holdfast0.yaml.epochs").mkdir()  # not even root can replace that
    epoch = int(first.hold(scene.key)) >> 48
    assert second.acquire(scene.key) == "busy"
    assert scene.proxy.seen("acquire")[-1].epochs == [f"{store}={epoch}"]
    folder.chmod(0o777)
    assert third.acquire(scene.key) == "busy"
    assert scene.proxy.seen("acquire")[-1].epochs == [""]


@case("S13")
def the_epoch_of_a_grant_is_sent_with_later_acquisitions(scene):
    store = name_a_store(scene)
    client = scene.client(ttl=TTL)
    epoch = int(client.hold(scene.key)) >> 48
    client.hold(scene.other_key)
    assert f"{store}={epoch}" in scene.proxy.seen("acquire")[-1].epochs
    scene.await_renewals(1)
    assert f"{store}={epoch}" in scene.proxy.seen("renew")[-1].epochs


@case("S13")
def the_epochs_of_the_host_are_sent_unless_they_are_damaged(scene):
    client = scene.client(ttl=60, variables={"HOLDFAST_RULES": scene.folder / "rules"})
    good = f"{'a' * 32}=1005"
    saved = f"x\r\ny,{'b' * 32}=40000,{good},{'a' * 32}=7\n"
    (scene.folder / "holdfast0.yaml.epochs").write_text(saved)
    client.hold(scene.key)
    assert scene.proxy.seen("acquire")[0].epochs == [good]


# ---- changes of the servers


def saved_list(scene, addresses):
    """Returns the text of an .arbiters file for a host that is enrolled with the proxy."""
    return f"{','.join(scene.proxy.urls)}\n{addresses}\n"


def lock_once(scene, client):
    client.hold(scene.key)
    assert client.release(scene.key) == "ok"


@case("L1")
def servers_are_all_replaced_under_a_held_lock(scene):
    old, new = scene.proxy, scene.other_proxy()
    client = scene.follower(ttl=TTL)
    token = client.hold(scene.key)
    old.announces = new.announces = new.addresses
    until("the client moves", new.seen)
    old.rule = lambda _: DROP
    scene.proxy = new
    scene.await_renewals(3)
    assert client.holds(scene.key) and scene.holder_token(scene.key) == token
    assert client.release(scene.key) == "ok"


@case("L1")
def servers_are_replaced_under_a_waiter(scene):
    old, new = scene.proxy, scene.other_proxy(ARBITERS[:1])
    rival = scene.take_over(scene.key)
    client = scene.follower()
    client.begin(scene.key, wait=120)
    until("the client waits", lambda: len(old.seen("acquire")) > 1)
    old.announces = new.addresses
    client.hold(scene.other_key)
    scene.give_back(scene.key, rival)
    assert client.token(scene.key) == scene.holder_token(scene.key)
    assert client.release(scene.key) == "ok" and new.seen("release")


@case("L1")
def servers_that_were_saved_are_asked_first(scene):
    new = scene.other_proxy()
    saved = saved_list(scene, new.addresses)
    for unusable in f"https://other:1\n{new.addresses}\n", saved.rstrip():
        lock_once(scene, scene.follower(saved=unusable))
    assert not new.seen()
    scene.proxy.rule = lambda _: DROP
    lock_once(scene, scene.follower(saved=saved))


@case("L1")
def servers_that_are_silent_are_replaced_through_the_configured_addresses(scene):
    gone, new = scene.other_proxy(ARBITERS[:1]), scene.other_proxy()
    gone.rule = gone.silence
    scene.proxy.announces = new.addresses
    scene.proxy.rule = lambda each: (200, {}) if each.kind == "ready" else DROP
    scene.follower(saved=saved_list(scene, gone.addresses)).hold(scene.key, wait=60)
    assert gone.seen() and scene.proxy.seen() == scene.proxy.seen("ready")


@case("L1")
def servers_that_are_impostors_or_unusable_lead_back_to_the_configured_addresses(scene):
    impostor = scene.other_proxy(ARBITERS[:1], certificate="stranger")
    client = scene.follower()
    scene.proxy.on("ready", lambda _: (200, {}))

    def announce(exchange):
        exchange.announces = f"{impostor.addresses},[:]:1,a..b:1"
        return exchange.forward()

    scene.proxy.on("acquire", announce)
    lock_once(scene, client)
    assert scene.proxy.seen("ready") and not impostor.seen()


@case("L1")
def servers_that_the_operator_or_the_program_has_fixed_stay(scene):
    new = scene.other_proxy()
    scene.proxy.announces = new.addresses
    saved = saved_list(scene, new.addresses)
    lock_once(scene, scene.client(ttl=120, saved=saved))  # with store_order: listed
    variables = {"HOLDFAST_STORE": ",".join(scene.proxy.urls)}
    lock_once(scene, scene.follower(store=new.urls, saved=saved, variables=variables))
    assert not new.seen()


@case("L1")
def servers_in_a_malformed_header_or_in_an_error_are_ignored(scene):
    def announce_in_error(exchange):
        exchange.announces = bait
        return problem(403, "denied")

    trap = scene.other_proxy(ARBITERS[:1])
    bait = trap.addresses
    client = scene.follower()
    malformed = [
        "", "a", ":1", "a:", "a:0", "a:65536", "a:+1", "a:\u0661", "\u00e4:1", " a:1", "a:1/path",
        "user@a:1", "http://a:1", "unix:/socket", "[::1:1", "a" * 256 + ":1", ",".join([bait] * 16),
    ]
    for header in "", "," * 20000, *(f"{bait},{rest}" for rest in malformed):
        scene.proxy.announces = header
        lock_once(scene, client)
        assert not trap.seen(), f"the client has followed {header!r}"
    scene.proxy.announces = None
    scene.proxy.on("acquire", announce_in_error)
    assert client.acquire(scene.key) == "denied"
    scene.proxy.heal()
    lock_once(scene, client)
    assert not trap.seen(), "the client has followed an error"


@case("L1 L11")
def servers_that_were_dropped_do_not_count_for_a_majority(scene):
    def refuse_after_the_move(_):
        until("the client moves", has_moved.is_set)
        return 412, {"code": "not-held", "detail": "test", "foreign": True}

    scene.use_arbiters(ARBITERS[:1])
    old, new, has_moved = scene.proxy, scene.other_proxy(ARBITERS[:1]), threading.Event()
    client = scene.follower()
    client.hold(scene.key)
    client.hold(scene.other_key)
    old.on("release", refuse_after_the_move)
    client.send("release", scene.key)
    until("the release arrives", lambda: old.seen("release"))
    old.announces = new.addresses
    client.hold(f"{scene.key}-third")
    has_moved.set()
    assert client.expect("released", scene.key)[1] == "ok"
    assert scene.take(scene.key)
