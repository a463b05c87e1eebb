# Prometheus at http://ADDRESS:9090. It scrapes and evaluates each second.
#
# Settings: TARGETS lists the host:port of the job `cordon`, with commas between them. RULES is a file of rules.
# Debian packages: prometheus
. "$(dirname "$0")/common.sh"

cat >prometheus.yml <<CONF
global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: ["${RULES:?}"]
scrape_configs:
  - job_name: cordon
    static_configs: [{targets: ["${TARGETS//,/\", \"}"]}]
CONF

background prometheus prometheus --config.file=prometheus.yml --storage.tsdb.path=data --web.listen-address="$ADDRESS:9090"
wait_until curl -fs "http://$ADDRESS:9090/-/ready"
ready
