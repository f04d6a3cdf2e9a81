# The last stage of the repository's Dockerfile, for a program that is already built. A test compares the two.
FROM scratch
COPY root /
COPY --chown=65532:65532 folder /etc/outrider
COPY --chown=65532:65532 folder /var/lib/outrider
COPY --chown=65532:65532 folder /var/lib/outrider-ca
COPY --chown=65532:65532 folder /var/tmp
ENV TMPDIR=/dev/shm
USER 65532:65532
WORKDIR /etc/outrider
EXPOSE 6188 6190 6191 6191/udp
HEALTHCHECK --interval=2s --timeout=3s --start-period=10s --retries=3 CMD ["/outrider", "healthcheck"]
ENTRYPOINT ["/outrider"]
CMD ["run"]
