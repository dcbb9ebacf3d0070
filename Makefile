# Every target creates .venv first if it needs one; `make PYTHON=/path/to/python3` chooses the interpreter.
.POSIX:
.PHONY: help demo test test-all check docs bundle advisories image deb try-deb try-installation try-upgrade lock clean bootstrap

help:
	@echo "make demo              confirm a day's trades between three local providers"
	@echo "make test              run three minutes of tests (one folder: scripts/test inbound)"
	@echo "make test-all          run every test; after an interruption, it resumes"
	@echo "make check             check lint, formatting, types and source style"
	@echo "make docs              build the manual as HTML with search, in build/docs/html"
	@echo "make bundle            build an archive for offline installation (NATS_SERVER=PROGRAM)"
	@echo "make advisories        look up its libraries in the OSV database (needs osv-scanner)"
	@echo "make try-installation  install it in an empty Debian, as documented (needs root)"
	@echo "make image             build a container image (BASE=IMAGE, BUILDER=buildah)"
	@echo "make deb               build a Debian package with its bill of materials"
	@echo "make try-deb           test its install, upgrade and purge (needs root)"
	@echo "make try-upgrade       test the upgrade from the previous release, and the way back"
	@echo "make lock              regenerate requirements/*.txt (needs uv)"
	@echo "make clean             remove .venv, build output and caches"

bootstrap:
	@scripts/bootstrap

demo: bootstrap
	@rm -rf build/demo
	@PYTHONDONTWRITEBYTECODE= .venv/bin/yakujo demo --blocks 20 --days 0 --seed 10 --keep build/demo

test: bootstrap
	@scripts/test --select make-test

test-all: bootstrap
	@scripts/test --resume

check: bootstrap
	@scripts/check

docs:
	@scripts/docs

bundle: bootstrap
	@scripts/bundle

advisories: bootstrap
	@archive=$$(scripts/bundle) && scripts/advisories "$$archive"

image: bootstrap
	@scripts/image

deb: bootstrap
	@archive=$$(scripts/bundle) && .venv/bin/python scripts/debian_package.py "$$archive" $(REVISION)

try-deb: bootstrap
	@scripts/try_installation --deb

try-installation: bootstrap
	@scripts/try_installation

try-upgrade: bootstrap
	@scripts/try_upgrade

lock:
	@scripts/lock

clean:
	rm -rf .venv .mypy_cache .ruff_cache .pytest_cache .hypothesis build dist
	find . -name __pycache__ -type d -prune -exec rm -rf {} +
