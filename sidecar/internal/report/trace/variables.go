package trace

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

const defaultSampler = "parentbased_always_on"

// samplerFrom describes the sampler that the SDK takes from the variables. If that does not know the one that they
// name, it takes the default, and the error says so.
func samplerFrom(env func(string) string) (string, error) {
	name := cmp.Or(strings.ToLower(strings.TrimSpace(env("OTEL_TRACES_SAMPLER"))), defaultSampler)
	switch strings.TrimPrefix(name, "parentbased_") {
	case "always_on", "always_off":
		return name, nil
	case "traceidratio":
		ratio, err := strconv.ParseFloat(strings.TrimSpace(env("OTEL_TRACES_SAMPLER_ARG")), 64)
		if err != nil || ratio < 0 || ratio > 1 {
			ratio = 1
		}
		return fmt.Sprint(name, " ", ratio), nil
	}
	return defaultSampler, fmt.Errorf("OTEL_TRACES_SAMPLER is %q, which the sidecar does not support", name)
}

// checkPropagators returns an error if the variables name a format of trace headers that the sidecar does not read.
// Baggage passes like any other header.
func checkPropagators(env func(string) string) error {
	list := env("OTEL_PROPAGATORS")
	if slices.ContainsFunc(namesIn(list), func(name string) bool { return name != "tracecontext" && name != "baggage" }) {
		return fmt.Errorf("OTEL_PROPAGATORS is %q, but the sidecar uses only tracecontext: its spans join only traces that have a traceparent", list)
	}
	return nil
}

// insecureFrom returns the variable that turns TLS off or on, and its value in lower case; "" if none is set.
func insecureFrom(env func(string) string) (name, value string) {
	for _, name := range []string{"OTEL_EXPORTER_OTLP_TRACES_INSECURE", "OTEL_EXPORTER_OTLP_INSECURE"} {
		if value := strings.TrimSpace(env(name)); value != "" {
			return name, strings.ToLower(value)
		}
	}
	return "", ""
}

// CheckScheme returns what [Open] reports if a variable contradicts the scheme of the collector; nil if tracing is off.
func CheckScheme(env func(string) string) error {
	if wanted, _ := protocolFrom(env); wanted == off { // also after an error
		return nil
	}
	endpoint, _ := endpointFrom(env) // protocolFrom has checked it
	return checkScheme(endpoint, env)
}

// checkScheme returns an error if a variable contradicts the scheme of the endpoint. The export has TLS if either
// asks for it. Every value but true counts as false, as in the SDK.
func checkScheme(endpoint string, env func(string) string) error {
	name, insecure := insecureFrom(env)
	switch endpoint = strings.ToLower(endpoint); {
	case strings.HasPrefix(endpoint, "https://") && insecure == "true":
		return fmt.Errorf("%s=true is ignored, because an https:// collector always gets TLS: remove the variable, or write http:// for a collector without TLS", name)
	case strings.HasPrefix(endpoint, "http://") && insecure != "" && insecure != "true":
		return fmt.Errorf("%s=%s turns TLS on, although the collector's URL begins with http://: write https://, or remove the variable for a collector without TLS", name, insecure)
	}
	return nil
}

// namesIn returns the items of a list, in lower case.
func namesIn(list string) []string {
	return strings.FieldsFunc(strings.ToLower(list), func(r rune) bool { return r == ',' || r == ' ' })
}

// collectorsFrom returns the hosts to which an app with these variables exports, as plainHost writes them.
func collectorsFrom(env func(string) string) (hosts []string) {
	for _, signal := range []string{"", "TRACES_", "METRICS_", "LOGS_"} {
		endpoint := env("OTEL_EXPORTER_OTLP_" + signal + "ENDPOINT")
		if u, err := url.Parse(endpoint); err == nil && u.Host != "" {
			endpoint = u.Host
		}
		if endpoint != "" {
			hosts = append(hosts, plainHost(endpoint))
		}
	}
	return hosts
}

// plainHost returns a host in lower case, with its port unless that is a default one.
func plainHost(host string) string {
	return strings.ToLower(strings.TrimSuffix(strings.TrimSuffix(host, ":80"), ":443"))
}
