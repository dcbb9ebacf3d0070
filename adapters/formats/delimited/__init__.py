"""The format of CSV, TSV and other delimited files, and of Excel workbooks."""
