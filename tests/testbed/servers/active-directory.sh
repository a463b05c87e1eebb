# Samba as the Active Directory domain controller of CORP.EXAMPLE, with LDAPS on port 636 and Kerberos.
#
# Accounts: Administrator, alice and bob, each @corp.example with the password "Correct-Horse-1".
# LDAP clients trust DIR/ca.pem. Kerberos clients read DIR/krb5.conf.
# Debian packages: krb5-user ldap-utils python3-samba samba samba-ad-provision samba-dsdb-modules samba-vfs-modules winbind
. "$(dirname "$0")/common.sh"

PASSWORD=Correct-Horse-1
make_private /run
make_private /var/log
make_certificate dc1.corp.example
samba-tool domain provision --targetdir="$DIR" --realm=CORP.EXAMPLE --domain=CORP --server-role=dc \
  --dns-backend=SAMBA_INTERNAL --adminpass=$PASSWORD --host-name=dc1 --host-ip="$ADDRESS"

# The provisioned configuration listens on every address and forwards DNS queries, so this one replaces it.
cat >etc/smb.conf <<CONF
[global]
netbios name = DC1
realm = CORP.EXAMPLE
workgroup = CORP
server role = active directory domain controller
interfaces = $ADDRESS/8
bind interfaces only = yes
dns forwarder =
server services = ldap kdc
private dir = $DIR/private
state directory = $DIR/state
cache directory = $DIR/cache
lock directory = $DIR
binddns dir = $DIR/bind-dns
pid directory = $DIR/state
log file = $DIR/log.%m
disable netbios = yes
tls cafile = $DIR/ca.pem
tls certfile = $DIR/cert.pem
tls keyfile = $DIR/key.pem
[sysvol]
path = $DIR/state/sysvol
read only = no
CONF
cat >krb5.conf <<CONF
[libdefaults]
default_realm = CORP.EXAMPLE
dns_lookup_kdc = false
[realms]
CORP.EXAMPLE = {
  kdc = $ADDRESS
}
CONF
for user in alice bob; do
  samba-tool user create $user $PASSWORD --mail-address=$user@corp.example --configfile="$DIR/etc/smb.conf"
done

background samba samba --foreground --model=single --debug-stdout --configfile="$DIR/etc/smb.conf"
wait_for_ports 636 88
ready
