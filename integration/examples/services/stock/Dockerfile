ARG GO_IMAGE=golang:1.27.5-alpine

FROM ${GO_IMAGE} AS build
LABEL outrider.stage=build
WORKDIR /src
ARG CGO_ENABLED=0
COPY main.go ./
RUN ["go", "build", "-trimpath", "-buildvcs=false", "-o", "/stock", "main.go"]

FROM scratch
COPY --from=build /stock /stock
USER 3000:3000
ENTRYPOINT ["/stock"]
CMD ["serve"]
