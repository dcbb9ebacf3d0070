"""The models and small records that all parts of the breaks use.

Models:
    models, open_trade       open trades and breaks as a firm sees them; the facts about one
    queue_models             the work queue, its items and its offers of cures
    book_models              differences between a firm's books and its trades
    touch_causes             the definition of a touch

Users' marks on queue items:
    assignments, dismissals  items that a user has assigned or dismissed

Texts:
    bilingual_text, values   a text in both languages; a formatted value
"""
