"""Read and compare a blotter as the page and the node do, but in the test's own process."""

from adapters.clock import current_time
from node.pipeline.clients.blotter_folder import BlotterFolder, BlotterOrigin, list_received
from node.reporting.books.blotters import Blotter
from node.reporting.books.results import BooksResult, load_result
from node.reporting.books.tracker import BooksTracker
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.workflow.uploads.blotter_upload import preview_blotter


def read_blotter(
    view: StoreReader, lei: str, file: bytes, *, some_funds: bool = False, received=None, **answers: str
) -> Blotter:
    """Read a file, and confirm what is proposed. answers: the others, by their topic."""
    origin = BlotterOrigin(file="books", received=received or current_time(), some_funds=some_funds)
    while True:
        preview, blotter = preview_blotter(view, lei, origin, file)
        if blotter is not None:
            return blotter
        given = {one.key: one.proposed or answers.get(one.topic, "") for one in preview.form.open}
        assert any(one.accepts(given[one.key]) for one in preview.form.open), (
            [one.name for one in preview.form.open],
            preview.errors,
        )
        origin.answers |= given


def compare_file(view: StoreReader, lei: str, file: bytes, **options) -> BooksResult:
    """Put a blotter into force, and return the firm's result."""
    data = view.settings.data_folder
    read_blotter(view, lei, file, **options).save(BlotterFolder(data, lei))
    with TradeIndex(data) as index:
        BooksTracker(data, lei).update(view, index, current_time(), list_received(data))
    return load_result(view, lei)
