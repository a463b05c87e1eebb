# An S3 service (moto) at http://ADDRESS:9000. It checks signatures, and keeps everything in memory.
#
# The bucket "evidence" has versions and object lock. DIR/key-id and DIR/secret are a key that may do everything.
# `DIR/s3 CODE` runs Python with a client of that key as `s3`. `client(NAME)` gives one for another service of AWS.
# Debian has no package of this version of moto. `tests/testbed/servers/install` takes it from PyPI.
# Debian packages: python3-venv
. "$(dirname "$0")/common.sh"

PYTHON=/opt/cordon-testbed/moto/bin/python
if ! [ -x /opt/cordon-testbed/moto/bin/moto_server ]; then
  echo "moto is missing; run: tests/testbed/servers/install s3" >&2
  exit 1
fi
export AWS_EC2_METADATA_DISABLED=true

# The first three requests need no rights: they make the user who has them.
background moto env INITIAL_NO_AUTH_ACTION_COUNT=3 $PYTHON -m moto.server -H "$ADDRESS" -p 9000
wait_for_ports 9000
$PYTHON - <<PYTHON
import boto3, json, os
iam = boto3.client("iam", "us-east-1", endpoint_url="http://$ADDRESS:9000", aws_access_key_id="x", aws_secret_access_key="x")
iam.create_user(UserName="cordon")
key = iam.create_access_key(UserName="cordon")["AccessKey"]
rule = {"Effect": "Allow", "Action": "*", "Resource": "*"}
iam.put_user_policy(UserName="cordon", PolicyName="s3", PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [rule]}))
os.umask(0o077)
for name, field in [("key-id", "AccessKeyId"), ("secret", "SecretAccessKey")]:
    with open(name, "w") as file:
        file.write(key[field])
PYTHON

cat >s3 <<PYTHON
#!$PYTHON
import boto3, os, sys
os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
client = lambda name: boto3.client(name, "us-east-1", endpoint_url="http://$ADDRESS:9000",
                                   aws_access_key_id=open("$DIR/key-id").read(), aws_secret_access_key=open("$DIR/secret").read())
s3 = client("s3")
exec(sys.argv[1])
PYTHON
chmod +x s3
./s3 's3.create_bucket(Bucket="evidence", ObjectLockEnabledForBucket=True)'
ready
