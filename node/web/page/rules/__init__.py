"""The screens on which two firms change their rules and tariffs.

Editing:
    tariffs_view, tariff_editor, tariff_form   the tariff editor
    tariff_table, tariff_cells, tariff_sheet   tariffs as rows, cells and spreadsheets
    recurring_view                             a cure that changes the rules

Reviewing and signing:
    rule_changes_view, rule_versions           pending changes and signed versions
    rule_review, rule_labels                   the review of a change, with its differences in words
    rule_trial, rule_effects                   try it on recent trades, and show the effects
    rule_signing                               the form for signing under a mandate
"""
