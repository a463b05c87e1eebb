# The identity provider Glewlwyd at http://ADDRESS:4593/api.
#
# Administrator: admin, password "password". DIR/api-key has a key for the header "Authorization: token KEY".
# Accounts: alice and bob, password "correct-horse".
# OIDC=1 adds the issuer http://ADDRESS:4593/api/oidc, which demands PKCE. Its clients are "cordon", and "confidential"
# with the secret "client-secret". `DIR/browser USER URL` signs in and follows the URL, as a person's browser would.
# CONSOLE=URL lets the clients also redirect to that console. It turns on HTTPS (DIR/ca.pem) and the page for logins.
# Debian packages: glewlwyd sqlite3
. "$(dirname "$0")/common.sh"

url=http${CONSOLE:+s}://$ADDRESS:4593
sqlite3 -cmd 'pragma synchronous = off' idp.db </usr/share/dbconfig-common/data/glewlwyd/install/sqlite3
cat >idp.conf <<CONF
port = 4593
bind_address = "$ADDRESS"
external_url = "$url"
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
if [ -n "${CONSOLE:-}" ]; then
  make_certificate idp.corp.example
  export CURL_CA_BUNDLE=$DIR/ca.pem
  # The package has links that the server does not follow, and its settings in a folder of their name.
  cp -rL /usr/share/glewlwyd/webapp pages
  [ ! -d pages/config.json ] || { mv pages/config.json settings && mv settings/config.json pages; }
  cat >>idp.conf <<CONF
use_secure_connection = true
secure_connection_key_file = "$DIR/key.pem"
secure_connection_pem_file = "$DIR/cert.pem"
login_url = "login.html"
static_files_path = "$DIR/pages/"
static_files_mime_types = ({ extension = ".html"; mime_type = "text/html"; }, { extension = ".css"; mime_type = "text/css"; },
  { extension = ".js"; mime_type = "text/javascript"; }, { extension = ".json"; mime_type = "application/json"; })
CONF
fi

background glewlwyd glewlwyd --config-file="$DIR/idp.conf"
wait_for_ports 4593

post() { curl -fsS -b admin.cookies -c admin.cookies --json "$2" "$url/api$1"; }
post /auth '{"username": "admin", "password": "password"}'
post /key/ '' | python3 -c 'import json, sys; print(json.load(sys.stdin)["key"])' >api-key
chmod 600 api-key
for user in alice bob; do
  post /user/ '{"username": "'$user'", "password": "correct-horse", "email": "'$user'@corp.example",
                "scope": ["g_profile"], "enabled": true}'
done

if [ -n "${OIDC:-}" ]; then
  openssl genpkey -algorithm RSA -out oidc-key.pem 2>/dev/null
  text() { python3 -c 'import json, sys; print(json.dumps(sys.stdin.read()))'; }
  post /mod/plugin/ '{"module": "oidc", "name": "oidc", "display_name": "OIDC", "parameters": {
    "iss": "'$url'/api/oidc", "jwt-type": "rsa", "jwt-key-size": "256",
    "key": '"$(text <oidc-key.pem)"', "cert": '"$(openssl pkey -in oidc-key.pem -pubout | text)"',
    "access-token-duration": 3600, "refresh-token-duration": 3600, "code-duration": 600, "subject-type": "public",
    "auth-type-code-enabled": true, "auth-type-device-enabled": true, "auth-type-refresh-enabled": true,
    "auth-type-token-enabled": false, "auth-type-none-enabled": false, "auth-type-password-enabled": false,
    "auth-type-client-enabled": false, "allow-non-oidc": false, "pkce-allowed": true, "pkce-required": true,
    "device-authorization-expiration": 600, "device-authorization-interval": 1}}'
  client='"enabled": true, "scope": [], "redirect_uri": ["http://127.0.0.1:7404/callback"'${CONSOLE:+, \"$CONSOLE/callback\"}'],
          "authorization_type": ["code", "device_authorization"]'
  post /client/ '{"client_id": "cordon", "confidential": false, '"$client"'}'
  post /client/ '{"client_id": "confidential", "confidential": true, "password": "client-secret",
                  "token_endpoint_auth_method": ["client_secret_basic"], '"$client"'}'
  for user in alice bob; do
    curl -fsS -b admin.cookies -X PUT --json '{"scope": ["g_profile", "openid"], "enabled": true}' \
      "$url/api/user/$user"
  done
  cat >browser <<SCRIPT
#!/bin/bash
set -e
get() { curl -fsS -b "$DIR/\$user.cookies" -c "$DIR/\$user.cookies" "\$@"; }
user=\$1
get --json '{"username": "'\$user'", "password": "correct-horse"}' $url/api/auth
for client in cordon confidential; do
  get -X PUT --json '{"scope": "openid"}' $url/api/auth/grant/\$client
done
# The provider's own page adds g_continue after the consent.
next=\$(get -o /dev/null -w '%{redirect_url}' "\$2&g_continue")
case \$next in http://127.0.0.1:*) get "\$next" ;; *) echo "\$next" ;; esac
SCRIPT
  chmod +x browser
fi
ready
