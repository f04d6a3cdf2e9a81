# The shop and the payments service of the example; NAME is one of them.
ARG GO_IMAGE=golang:1.27.5-alpine

FROM ${GO_IMAGE} AS build
LABEL outrider.stage=build
WORKDIR /src
ARG CGO_ENABLED=0
ARG NAME
COPY go.mod ./
COPY apps apps
RUN ["go", "build", "-trimpath", "-buildvcs=false", "-o", "/out/", "./apps/..."]

FROM scratch
ARG NAME
COPY --from=build /out/${NAME} /app
USER 65532:65532
ENTRYPOINT ["/app"]
