"""Write docs/openapi.json, the API as an OpenAPI document, and the Python client that is made from it."""

from pathlib import Path

import python_client

from node.web.api.document import openapi_bytes

PATH = Path(__file__).parent.parent / "docs" / "openapi.json"

if __name__ == "__main__":
    PATH.write_bytes(openapi_bytes())
    python_client.PATH.write_text(python_client.client_source(), encoding="utf-8")
