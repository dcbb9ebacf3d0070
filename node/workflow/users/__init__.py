"""Users of the web page: their settings, sign-in and permissions."""
