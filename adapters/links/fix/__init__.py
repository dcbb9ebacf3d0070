"""The FIX link: client sessions served by quickfix in a child process."""
