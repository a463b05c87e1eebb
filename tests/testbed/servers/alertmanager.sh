# Prometheus Alertmanager at http://ADDRESS:9093.
#
# Settings: HOOK is a URL that receives the alerts, HOOK_TOKEN its bearer token, and HOOK_CA the file of its CA.
# To raise an alert: amtool --alertmanager.url=http://ADDRESS:9093 alert add NAME severity=critical
# Debian packages: prometheus-alertmanager
. "$(dirname "$0")/common.sh"

cat >alertmanager.yml <<CONF
route: {receiver: cordon, group_by: [alertname], group_wait: 0s, group_interval: 1s, repeat_interval: 1h}
receivers:
  - name: cordon
CONF
if [ -n "${HOOK-}" ]; then
  cat >>alertmanager.yml <<CONF
    webhook_configs:
      - url: "$HOOK"
        send_resolved: true
        http_config: {bearer_token: "${HOOK_TOKEN-}", tls_config: {ca_file: "${HOOK_CA-}"}}
CONF
fi

background alertmanager prometheus-alertmanager --config.file=alertmanager.yml --storage.path=data \
  --web.listen-address="$ADDRESS:9093" --cluster.listen-address=
wait_until curl -fs "http://$ADDRESS:9093/-/ready"
ready
