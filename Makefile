# Every target makes .venv first where it is not yet there; `make PYTHON=/path/to/python3` chooses the interpreter.
.POSIX:
.PHONY: help demo test test-all check bundle deb try-deb try-installation try-upgrade lock clean bootstrap

help:
	@echo "make demo    three service providers on this machine confirm a day's trades with one another"
	@echo "make test    the quick tests; all tests of one folder: scripts/test inbound"
	@echo "make test-all  these, then all others: nodes, browser, drills, earlier releases, the manual's examples"
	@echo "make check   lint, form, types"
	@echo "make bundle  one archive that installs Yakujo on a machine without a network"
	@echo "make try-installation  install that archive into an empty Debian by the lines of the docs (needs root)"
	@echo "make deb     the same as a Debian package, with its bill of materials"
	@echo "make try-deb  install, upgrade and purge that package in an empty Debian (needs root)"
	@echo "make try-upgrade  three members go over from an earlier release, RELEASE=0.3.0 or a commit, under load, and one goes back"
	@echo "make lock    write requirements/*.txt anew from pyproject.toml (needs uv)"
	@echo "make clean   remove .venv and all caches of this checkout"

bootstrap:
	@scripts/bootstrap

demo: bootstrap
	@rm -rf build/demo
	@.venv/bin/yakujo demo --keep build/demo

test: bootstrap
	@scripts/test -m quick

test-all: test
	@scripts/test -m "not quick"

check: bootstrap
	@scripts/check

bundle: bootstrap
	@scripts/bundle

deb: bootstrap
	@archive=$$(scripts/bundle) && .venv/bin/python scripts/debian_package.py "$$archive" $(REVISION)

try-deb: bootstrap
	@scripts/try_installation --deb

try-installation: bootstrap
	@scripts/try_installation

try-upgrade: bootstrap
	@scripts/try_upgrade $(RELEASE)

lock:
	@scripts/lock

clean:
	rm -rf .venv .mypy_cache .ruff_cache .pytest_cache .hypothesis build dist
	find . -name __pycache__ -type d -prune -exec rm -rf {} +
