"""Breaks: which trades are open, why, and who must act. Used by the page, the API and commands."""
