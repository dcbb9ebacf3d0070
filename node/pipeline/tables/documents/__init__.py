"""Turns JSON, XML and fixed-width documents into the rows of a table, which is then read like any other.

Modules:
    flatten       makes a row of each fund and a column of each path; start here
    coded_lists   finds the lists whose codes become columns
    labels        gives each path the name by which its meaning is recognised
    columns       applies what a mapping says about them
    checks        the rules that only such rows need
"""
