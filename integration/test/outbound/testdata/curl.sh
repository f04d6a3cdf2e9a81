# Prints all pages of a catalog, and its report.
set -eu
url=$1/old
while [ -n "$url" ]; do
	curl --fail --silent --show-error --location --dump-header head "$url"
	url=$(sed -n 's/^link: <\(.*\)>; rel="next".*/\1/Ip' head)
done
curl --fail --silent --show-error --location --http1.1 "$1/report"
