"""The work follows from the wanted and the present contents, whatever happened before."""

from hypothesis import given
from hypothesis import strategies as st

from dns_node.integrations.backends.ledger import UNKNOWN, Ledger
from dns_node.integrations.backends.retries import WAITS_S, after_failure

NAMES = st.sampled_from(["a.", "b.", "c.", "d."])
VERSIONS = st.one_of(st.none(), st.sampled_from(["1", "2", "3"]))
EVENTS = st.lists(
    st.one_of(
        st.tuples(st.just("want"), NAMES, VERSIONS),
        st.tuples(st.just("acknowledge"), NAMES, st.one_of(VERSIONS, st.just(UNKNOWN))),
        st.tuples(st.just("fail"), NAMES, st.just(None)),
        st.tuples(st.just("begin"), NAMES, VERSIONS),
    ),
    max_size=30,
)


def after(events):
    ledger = Ledger()
    for what, name, version in events:
        match what:
            case "want":
                ledger.want(name, version)
            case "acknowledge":
                ledger.acknowledge(name, version)
            case "fail":
                ledger.fail(name, "no", 0.0)
            case "begin":
                ledger.begin({} if version is None else {name: version})
    return ledger


@given(EVENTS)
def test_whatever_happened_the_work_that_is_due_in_the_end_makes_both_equal(events):
    ledger = after(events)
    work = ledger.find_due(10_000.0, 100)
    assert len(work) == ledger.pending
    assert set(work.fresh) <= set(ledger.wanted) and not set(work.gone) & set(ledger.wanted)
    for name in (*work.fresh, *work.gone):
        ledger.acknowledge(name, ledger.wanted.get(name))
    assert ledger.held == ledger.wanted
    assert not ledger.find_due(10_000.0, 100) and not ledger.pending and not ledger.failures


def test_a_refused_zone_waits_and_new_contents_do_not():
    ledger = Ledger()
    ledger.want("a.", "1")
    ledger.fail("a.", "bad", 100.0)
    assert not ledger.find_due(129.0, 9)
    assert ledger.find_due(130.0, 9).fresh == ("a.",)
    ledger.want("a.", "2")
    assert ledger.find_due(101.0, 9).fresh == ("a.",)


def test_the_pauses_grow_to_half_an_hour_and_never_end():
    retry, pauses = None, []
    for _ in range(8):
        retry = after_failure(retry, "away", 0.0)
        pauses.append(retry.next_s)
    assert pauses == [30, 120, 300, 900, 1800, 1800, 1800, 1800]
    assert tuple(pauses[:5]) == WAITS_S
