"""Users of the web page: their settings, sign-in and permissions.

The list of users:
    files, checks              the provider's file for each user, and its checks
    roster, roster_entry       those users, with their firms' changes; start here
    publisher                  copies those changes from the store to the roster
    invitations, guest_users   invited users, and those who act for a guest
    desk_grants                the provider's staff, who act for the firms that have granted them roles
    subscriptions              where users and firms have chosen to get notices

Signing in:
    passwords, login_throttle  password hashes, and limits on attempts
    second_factor, proxy       one-time codes, and sign-in through an OpenID Connect proxy
    origins                    the addresses under which browsers may reach the page
    sessions, user             a session's cookie, and its user
"""
