# A Yakujo node. `make image` builds it, with the unpacked bundle as its context.
# BASE is a Debian whose python3 has the version that the bundle was made with.
ARG BASE=docker.io/library/debian:12-slim
FROM ${BASE} AS system
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
        ca-certificates gnupg libsasl2-2 libstdc++6 python3 python3-venv tini tzdata \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/*

FROM system AS installed
COPY bundle /bundle
# The import fails here, and not at a client's first logon, if the bundle needs newer libraries than BASE has.
RUN /bundle/*/install /opt/yakujo && /opt/yakujo/bin/python -c "import proton, quickfix" && cp /bundle/*/bom.cdx.json /

FROM system
COPY --from=installed /opt/yakujo /opt/yakujo
COPY --from=installed /bom.cdx.json /usr/share/doc/yakujo/
COPY container_health.py /opt/yakujo/
RUN groupadd --gid 10001 yakujo \
    && useradd --uid 10001 --gid yakujo --home-dir /srv/yakujo --shell /usr/sbin/nologin yakujo \
    && install --directory --owner yakujo --group yakujo --mode 0700 /srv/yakujo
ENV PATH=/opt/yakujo/bin:/usr/sbin:/usr/bin:/sbin:/bin LANG=C.UTF-8
USER 10001:10001
WORKDIR /srv/yakujo
VOLUME /srv/yakujo
HEALTHCHECK --interval=30s --timeout=20s --start-period=120s CMD ["python", "/opt/yakujo/container_health.py"]
STOPSIGNAL SIGTERM
# tini passes SIGTERM to the node alone, which stops its own processes in order. It also reaps orphans.
ENTRYPOINT ["tini", "-s", "--", "yakujo"]
CMD ["run"]
