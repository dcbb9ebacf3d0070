"""The trade index: a separate file that serves lists, searches and cash totals."""
