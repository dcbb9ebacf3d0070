"""A file's own dates can overrule the saved order of day and month."""

from datetime import date

from scenes.settlement.guard_cases import rows

from node.pipeline.tables.columns.date_orders import list_unlikely_orders


@rows(
    "texts, today, unlikely",
    {
        "from an American computer": ("1/4/2027 1/5/2027", date(2027, 1, 5), ["day"]),
        "from a European one": ("4/1/2027 5/1/2027", date(2027, 1, 5), ["month"]),
        "a trade date in the future": ("1/4/2027", date(2027, 1, 5), ["day"]),
        "an old file with distant dates": ("12/1/2026 12/2/2026", date(2027, 1, 10), ["day"]),
        "an old file with one date": ("2/1/2027", date(2027, 2, 3), []),
        "forward settlement": ("3/4/2027 3/5/2027", date(2027, 4, 3), []),
        "only one order reads it": ("14/4/2027 1/5/2027", date(2027, 1, 5), []),
        "both read it alike": ("2027-04-01 2027-05-01", date(2027, 1, 5), []),
    },
)
def test_the_order_that_a_file_contradicts(texts, today, unlikely):
    assert list_unlikely_orders(texts.split(), today) == unlikely
