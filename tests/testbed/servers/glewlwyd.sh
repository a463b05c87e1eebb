# The identity provider Glewlwyd at http://ADDRESS:4593/api.
#
# Administrator: admin, password "password". DIR/api-key has a key for the header "Authorization: token KEY".
# Accounts: alice and bob, password "correct-horse".
# Debian packages: glewlwyd sqlite3
. "$(dirname "$0")/common.sh"

sqlite3 -cmd 'pragma synchronous = off' idp.db </usr/share/dbconfig-common/data/glewlwyd/install/sqlite3
cat >idp.conf <<CONF
port = 4593
bind_address = "$ADDRESS"
external_url = "http://$ADDRESS:4593"
api_prefix = "api"
log_mode = "console"
log_level = "INFO"
cookie_secure = 0
session_expiration = 2419200
session_key = "GLEWLWYD2_SESSION_ID"
admin_session_authentication = "cookie,api_key"
profile_session_authentication = "cookie"
allow_multiple_user_per_session = true
login_api_enabled = true
admin_scope = "g_admin"
profile_scope = "g_profile"
user_module_path = "/usr/lib/glewlwyd/user"
client_module_path = "/usr/lib/glewlwyd/client"
user_auth_scheme_module_path = "/usr/lib/glewlwyd/scheme"
plugin_module_path = "/usr/lib/glewlwyd/plugin"
hash_algorithm = "SHA512"
database = { type = "sqlite3"; path = "$DIR/idp.db"; };
CONF

background glewlwyd glewlwyd --config-file="$DIR/idp.conf"
wait_for_ports 4593

post() { curl -fsS -b admin.cookies -c admin.cookies --json "$2" "http://$ADDRESS:4593/api$1"; }
post /auth '{"username": "admin", "password": "password"}'
post /key/ '' | python3 -c 'import json, sys; print(json.load(sys.stdin)["key"])' >api-key
chmod 600 api-key
for user in alice bob; do
  post /user/ '{"username": "'$user'", "password": "correct-horse", "email": "'$user'@corp.example",
                "scope": ["g_profile"], "enabled": true}'
done
ready
