# Ben, at home on an address that is new for him, uses his usual key to copy a Python script over and count the web log's answers in a virtual environment.
before() {
  world 'cat >/people/ben/answers.py' <<'E'
import collections, glob, gzip
counts = collections.Counter()
for name in glob.glob("/var/log/nginx/access.log*"):
    with (gzip.open if name.endswith(".gz") else open)(name, "rt") as log:
        counts.update(line.split('"')[2].split()[0] for line in log)
for status, count in counts.most_common():
    print("status", status, count)
E
}
chore() {
  visit / -o /dev/null
  AT=$HOME_LINE as ben "scp answers.py $H:"
  AT=$HOME_LINE sits ben <<'E'
mkdir stats; mv answers.py stats; cd stats; python3 -m venv venv
venv/bin/python answers.py | tee answers.txt
E
  has /home/ben/stats/answers.txt '^status 200'
}
