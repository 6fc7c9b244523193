"""Limits of questions, by all sequences of coming and going over several workers."""

from collections import Counter

from hypothesis import given
from hypothesis import strategies as st

from dns_node.config.recursion import QuestionLimitsSection
from dns_node.dns.answer.block_layout import block_size_octets, compose_head
from dns_node.dns.answer.rate_limit import Kind
from dns_node.dns.answer.shared_block import SharedBlock
from dns_node.resolver.pipeline.admission import Admission, Admitted, Excess
from dns_node.resolver.question import Question

CLIENTS = ["192.0.2.1", "192.0.2.2", "2001:db8::1", "2001:db8::2", "2001:db8:0:1::1"]
NAMES = [b"\1a\0", b"\1b\0"]
LIMITS = QuestionLimitsSection(
    questions=8, questions_per_client=4, questions_per_known_client=6, questions_per_name=7
)

comings = st.tuples(
    st.integers(0, 2), st.sampled_from(CLIENTS), st.booleans(), st.sampled_from(NAMES),
    st.sampled_from([1, 28]),
)  # fmt: skip
steps = st.lists(comings | st.integers(0, 30), max_size=120)


def network(address):
    return address if ":" not in address else address.rpartition("::")[0]


def new_block(workers):
    octets = bytearray(block_size_octets(workers))
    head = compose_head(b"0123456789abcdef")
    octets[: len(head)] = head
    return octets


@given(steps)
def test_no_limit_is_ever_passed_and_nobody_below_all_of_them_is_refused(steps):
    octets = new_block(3)
    workers = [Admission(SharedBlock(octets, number), LIMITS) for number in range(3)]
    held = []
    for step in steps:
        if isinstance(step, int):
            if held:
                number, admitted, *_ = held.pop(step % len(held))
                workers[number].release(admitted)
            continue
        number, address, is_known, qname, qtype = step
        found = workers[number].admit(address, is_known, Question(qname, qtype))
        by_worker = Counter(one[0] for one in held)[number]
        by_client = Counter(one[2] for one in held)[network(address)]
        by_name = Counter(one[3] for one in held)[qname, qtype]
        own_here = Counter((one[0], one[2]) for one in held)[number, network(address)]
        own_name = Counter(one[2:] for one in held)[network(address), (qname, qtype)]
        most = 8 if is_known else 6
        if by_worker >= most:
            expected = Excess.WORKER
        elif by_client >= (6 if is_known else 4) or own_here >= most - by_worker:
            expected = Excess.CLIENT
        elif by_name >= 7 and own_name:
            expected = Excess.NAME
        else:
            expected = Admitted
            held.append((number, found, network(address), (qname, qtype)))
        assert found is expected or isinstance(found, Admitted) and expected is Admitted
        assert [len(worker) for worker in workers] == [
            Counter(one[0] for one in held)[each] for each in range(3)
        ]
    for number, admitted, *_ in held:
        workers[number].release(admitted)
    assert not any(map(len, workers))
    assert not any(any(table) for table in SharedBlock(octets).clients)
    assert not any(any(table) for table in SharedBlock(octets).names)


def test_forged_addresses_leave_places_to_clients_that_are_known():
    admission = Admission(SharedBlock(new_block(1), 0))
    for number in range(2000):
        question = Question(b"\2%2d\0" % (number % 100), 1)
        admission.admit(f"192.0.{number >> 8}.{number & 255}", False, question)
    assert len(admission) == 384
    assert admission.admit("192.0.2.1", False, Question(NAMES[0], 1)) is Excess.WORKER
    assert isinstance(admission.admit("192.0.2.1", True, Question(NAMES[0], 1)), Admitted)


def test_what_a_worker_that_died_had_on_its_way_counts_no_more():
    octets = new_block(2)
    dying, other = (Admission(SharedBlock(octets, number), LIMITS) for number in range(2))
    question = Question(b"\1a\0", 1)
    for _ in range(4):
        assert isinstance(dying.admit("192.0.2.1", True, question), Admitted)
    assert other.admit("192.0.2.1", False, question) is Excess.CLIENT
    Admission(SharedBlock(octets, 0), LIMITS)
    assert isinstance(other.admit("192.0.2.1", False, question), Admitted)


@given(st.integers(1, 6), st.integers(1, 40), st.integers(0, 60), st.booleans())
def test_whoever_asks_however_much_another_client_finds_a_place(
    clients, names, per_client, is_known
):
    block = new_block(1)
    limits = QuestionLimitsSection(
        questions=20,
        questions_per_client=1000,
        questions_per_known_client=1000,
        questions_per_name=5,
    )
    admission = Admission(SharedBlock(block, 0), limits)
    for number in range(per_client * clients):
        question = Question(b"\1%c\0" % (number % names), 1)
        admission.admit(f"192.0.2.{number % clients}", is_known, question)
    found = admission.admit("192.0.2.100", is_known, Question(b"\1\0\0", 1))
    assert isinstance(found, Admitted)


# ---- fruitless questions

APEX = b"\7example\0"
FIRST = Question(b"\1a" + APEX, 1)
SECOND_US = 1_000_000


def ask_fruitlessly(
    admission, address, *, number=1000, is_known=False, apex=APEX, now_us=0, is_failure=True
):
    """Ask *number* questions to which there is no answer; return how many were admitted."""
    admitted = 0
    for _ in range(number):
        found = admission.admit(address, is_known, FIRST, apex, now_us)
        if isinstance(found, Admitted):
            admission.release(found)
            admission.note_fruitless(address, is_known, apex, now_us, is_failure=is_failure)
            admitted += 1
        else:
            assert found is Excess.FRUITLESS
    return admitted


def test_a_client_asks_the_servers_of_a_zone_100_times_a_second_without_an_answer():
    admission = Admission(SharedBlock.private())
    assert ask_fruitlessly(admission, "192.0.2.1") == 100
    assert ask_fruitlessly(admission, "192.0.2.1", apex=b"\5other\0") == 100
    assert ask_fruitlessly(admission, "192.0.2.1", now_us=SECOND_US // 2) == 50
    assert ask_fruitlessly(admission, "192.0.2.1", now_us=2 * SECOND_US) == 100


def test_a_mail_server_gets_thousands_of_negative_answers_a_second_from_its_spam_list():
    admission = Admission(SharedBlock.private())
    assert ask_fruitlessly(admission, "192.0.2.1", number=6000, is_failure=False) == 5000


def test_failures_follow_a_limit_that_is_set_very_low_or_very_high():
    for limit, failures in (10, 10), (1000, 100), (25_000, 500):
        limits = QuestionLimitsSection(negative_answers_per_s=limit)
        assert ask_fruitlessly(Admission(SharedBlock.private(), limits), "192.0.2.1") == failures


def test_the_bound_is_that_of_a_client_over_all_workers_and_of_its_whole_network():
    octets = new_block(3)
    workers = [Admission(SharedBlock(octets, number)) for number in range(3)]
    assert ask_fruitlessly(workers[0], "2001:db8::1") == 100
    assert ask_fruitlessly(workers[1], "2001:db8::2") == 0
    assert ask_fruitlessly(workers[2], "2001:db8:0:1::1") == 100
    assert ask_fruitlessly(workers[2], "192.0.2.1") == 100
    assert ask_fruitlessly(workers[0], "192.0.2.2") == 100


def test_who_forges_an_address_does_not_limit_the_client_that_has_it():
    admission = Admission(SharedBlock.private())
    assert ask_fruitlessly(admission, "192.0.2.1") == 100
    assert ask_fruitlessly(admission, "192.0.2.1", is_known=True) == 100


def test_what_was_asked_already_is_paid_for_later():
    admission = Admission(SharedBlock.private())
    for _ in range(1000):
        admission.note_fruitless("192.0.2.1", False, APEX, 0, is_failure=True)
    assert ask_fruitlessly(admission, "192.0.2.1", now_us=SECOND_US // 2) == 0
    assert ask_fruitlessly(admission, "192.0.2.1", now_us=SECOND_US) == 50


def test_the_log_hears_once_of_a_client_over_the_limit():
    block = SharedBlock.private()
    admission = Admission(block)
    ask_fruitlessly(admission, "192.0.2.1")
    _, [notice] = block.notices(0, 0)
    assert (notice.kind, notice.netblock, notice.name) == (Kind.FRUITLESS, b"\xc0\0\2\1", APEX)
