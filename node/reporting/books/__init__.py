"""The comparison of a firm's blotters with its trades. It never books, amends or cancels.

comparison    the pure comparison of one block
blotters      reads a file into a blotter, with the scope that it speaks for
trade_lines   reads the other side from the store, and finds the trades that have changed
results       the recorded result, and whether it is still current
tracker       keeps the result up to date, in a process beside the writer
book_items    puts the result into the work queue

This question has one mechanism. Extend it, and add no second one.

Do the trades agree with a firm's books?
    One pure `comparison` with the firm's blotter, which first pairs off (`pairing`) equal rows. The `tracker`
    records the result in files outside the store (node.pipeline.clients.blotter_folder), and `results` checks
    that it is current.
"""
