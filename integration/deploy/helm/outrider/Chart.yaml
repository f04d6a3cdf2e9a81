apiVersion: v2
name: outrider
description: Adds an Outrider sidecar to a Deployment or StatefulSet of your own chart.
type: library
version: 1.0.0
