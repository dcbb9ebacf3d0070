"""Firms' standing settlement instructions (SSIs). node.pipeline.settlement applies them to instructions.

From a user's input to a trade:
    ssi                     a firm's SSIs, which only its own providers can read; start here
    ssi_lists, ssi_columns  read a table of SSIs, and find its columns
    ssi_input               parses a form or a row
    ssi_merge               merges rows into the firm's SSIs, which lose nothing by omission
    ssi_market              chooses an SSI by the trade's market, and notes the markets that lack one
    ssi_routing             chooses the custodian that gets an instruction
"""
