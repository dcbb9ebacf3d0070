"""`python -m yakujo`: the same as the command `yakujo`."""

from node.__main__ import main

if __name__ == "__main__":
    main()
