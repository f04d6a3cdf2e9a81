# Set these in your chart's values, under the key outrider. values.schema.json describes them, and
# docs/guides/kubernetes.md in the manual shows how to use the chart.

image: ""
secretName: outrider
group: ""
join: []
drainToken: ""
services: {}
