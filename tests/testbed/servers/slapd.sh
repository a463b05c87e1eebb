# OpenLDAP for dc=corp,dc=example on ports 389 (with StartTLS) and 636. Its password policy lets accounts be locked.
#
# Manager: cn=admin,dc=corp,dc=example, password "admin". Clients trust DIR/ca.pem.
# Accounts: uid=alice, bob and carol in ou=people, password "correct-horse". carol is in the group cn=admins.
# Debian packages: ldap-utils slapd
. "$(dirname "$0")/common.sh"

BASE=dc=corp,dc=example
mkdir db
make_certificate ldap.corp.example
cat >slapd.conf <<CONF
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
modulepath /usr/lib/ldap
moduleload back_mdb
moduleload ppolicy
moduleload memberof
pidfile $DIR/slapd.pidfile
TLSCertificateFile $DIR/cert.pem
TLSCertificateKeyFile $DIR/key.pem
database mdb
suffix $BASE
rootdn cn=admin,$BASE
rootpw admin
directory $DIR/db
overlay ppolicy
ppolicy_default cn=default,$BASE
ppolicy_use_lockout
overlay memberof
access to attrs=userPassword by anonymous auth by * none
access to * by users read
CONF

background slapd slapd -d stats -f "$DIR/slapd.conf" -h "ldap://$ADDRESS/ ldaps://$ADDRESS/"
wait_for_ports 389 636

add() { printf '%s\n' "$@" | ldapadd -x -H "ldap://$ADDRESS" -D "cn=admin,$BASE" -w admin; }
add "dn: $BASE" 'objectClass: domain'
add "dn: ou=people,$BASE" 'objectClass: organizationalUnit'
add "dn: cn=default,$BASE" 'objectClass: device' 'objectClass: pwdPolicy' 'pwdAttribute: userPassword' 'pwdLockout: TRUE'
for user in alice bob carol; do
  add "dn: uid=$user,ou=people,$BASE" 'objectClass: inetOrgPerson' "cn: $user" "sn: $user" \
    "mail: $user@corp.example" 'userPassword: correct-horse'
done
add "dn: cn=admins,$BASE" 'objectClass: groupOfNames' "member: uid=carol,ou=people,$BASE"
ready
