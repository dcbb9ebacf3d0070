"""The rate limit that the API and the page's sign-in share."""

from adapters.rate_limit import CALLERS_MAX, RateLimiter


def test_after_a_burst_one_request_is_allowed_in_each_interval():
    now = [0.0]
    limiter = RateLimiter(2, 10, lambda: now[0])
    limiter.count("a")
    assert limiter.wait("a") == 0
    limiter.count("a")
    assert (limiter.wait("a"), limiter.wait("b")) == (10, 0)
    now[0] = 10
    assert limiter.wait("a") == 0


def test_memory_is_bounded_however_many_callers_come_at_once():
    limiter = RateLimiter(1, 10, lambda: 0.0)
    for number in range(CALLERS_MAX + 5):
        limiter.count(str(number))
    assert len(limiter) == CALLERS_MAX
    assert (limiter.wait("4"), limiter.wait("5")) == (0, 10)
