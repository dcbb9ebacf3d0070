"""An index of trades in a file of its own: for lists, searches and sums of cash."""
