# An image that holds only the sidecar. Configure it with OUTRIDER_* variables or with
# a folder mounted on /etc/outrider. It does not have to write to the image, so it runs
# with --read-only and as any user.
#
#   docker build -t outrider .                  # or the URL of the git repository instead of the dot
#   docker run --rm -it -p 127.0.0.1:6187-6190:6187-6190 -p 127.0.0.1:6288:6288 -p 127.0.0.1:6388:6388 outrider demo
#   docker buildx build --platform linux/amd64,linux/arm64 -t REGISTRY/outrider --push .
#
# The build steps need no shell, so the base image can be any that holds Go and
# certificates.
ARG GO_IMAGE=golang:1.27.5-alpine

# The compiler runs on the machine's own platform, for whichever one the image is.
FROM --platform=${BUILDPLATFORM:-linux} ${GO_IMAGE} AS build
LABEL outrider.stage=build
WORKDIR /out/folder
WORKDIR /src
COPY go.mod go.sum ./
RUN ["go", "mod", "download"]
ARG CGO_ENABLED=0
ARG GOFLAGS="-trimpath -buildvcs=false"
COPY . .
COPY scripts/original/default.js scripts/
ARG VERSION=
ARG REVISION=
ARG TARGETOS
ARG TARGETARCH
RUN ["go", "run", "./integration/release/build", "/out/outrider"]

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY LICENSE THIRD_PARTY_NOTICES /licenses/
# Mount points of the configuration and of volumes; a new volume gets this owner.
COPY --from=build --chown=65532:65532 /out/folder /etc/outrider
COPY --from=build --chown=65532:65532 /out/folder /var/lib/outrider
COPY --from=build --chown=65532:65532 /out/folder /var/lib/outrider-ca
# For the uploads and responses of PHP. If it is not writable, TMPDIR takes its place.
COPY --from=build --chown=65532:65532 /out/folder /var/tmp
# Writable in every container: a sidecar without admin.token_file writes its generated
# token there.
ENV TMPDIR=/dev/shm
USER 65532:65532
WORKDIR /etc/outrider
EXPOSE 6188 6190 6191 6191/udp
HEALTHCHECK --interval=2s --timeout=3s --start-period=10s --retries=3 CMD ["/outrider", "healthcheck"]
ENTRYPOINT ["/outrider"]
CMD ["run"]
ARG VERSION=
ARG REVISION=
# A label cannot be read from a file, so the default repeats sidecar/cli/version.txt. A test compares them.
LABEL org.opencontainers.image.title="Outrider" \
      org.opencontainers.image.description="A sidecar proxy that routes requests with your JavaScript" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION:-2.0.0}" \
      org.opencontainers.image.revision="${REVISION}"
COPY --from=build /out/outrider /outrider
