# One rule for each feature of the language. After a change, run ../compare_with_pysigma.py.
---
title: Equal ignores case
logsource: {product: linux}
detection:
  a: {User: root}
  condition: a
---
title: Cased
logsource: {product: linux}
detection:
  a: {User|cased: root}
  condition: a
---
title: Ends and contains all
logsource: {product: linux}
detection:
  a: {Image|endswith: [/nc, /ncat], CommandLine|contains|all: [' -e ', sh]}
  condition: a
---
title: Starts
logsource: {product: linux}
detection:
  a: {Image|startswith: [/tmp/, /dev/shm/]}
  condition: a
---
title: Wildcards
logsource: {product: linux}
detection:
  a: {CommandLine: ['curl *| ?h', '*a?a*b', '??']}
  condition: a
---
title: Escapes
logsource: {product: linux}
detection:
  a: {CommandLine|contains: ['rm \*', 'why\?', 'a\b', 'c\\*d', '100%_']}
  condition: a
---
title: Regular expression
logsource: {product: linux}
detection:
  a: {CommandLine|re: '\s-O\s'}
  condition: a
---
title: Regular expression with flags
logsource: {product: linux}
detection:
  a: {CommandLine|re|i|m: '^two$'}
  condition: a
---
title: Networks
logsource: {product: linux}
detection:
  a: {DestinationIp|cidr: [10.0.0.0/8, 172.16.0.0/12]}
  condition: a
---
title: Numbers
logsource: {product: linux}
detection:
  a: {DestinationPort: [4444, 22]}
  condition: a
---
title: Ranges
logsource: {product: linux}
detection:
  a: {DestinationPort|gte: 1024, DestinationPort|lt: 4445}
  condition: a
---
title: Other ranges
logsource: {product: linux}
detection:
  a: {DestinationPort|gt: 22, DestinationPort|lte: 443}
  condition: a
---
title: Null and empty
logsource: {product: linux}
detection:
  a: {Image|endswith: sh}
  b: [{ParentImage: null}, {ParentImage: ''}]
  condition: a and b
---
title: Exists
logsource: {product: linux}
detection:
  a: {ParentImage|exists: true}
  condition: a
---
title: Not equal
logsource: {product: linux}
detection:
  a: {User|exists: true}
  b: {User|neq: [root, www-data]}
  condition: a and b
---
title: Field reference
logsource: {product: linux}
detection:
  a: {Image|fieldref: ParentImage}
  condition: a
---
title: Base64
logsource: {product: linux}
detection:
  a: {CommandLine|base64|contains: whoami}
  condition: a
---
title: Base64 at any offset
logsource: {product: linux}
detection:
  a: {CommandLine|base64offset|contains: /bin/bash}
  condition: a
---
title: Keywords
logsource: {product: linux}
detection:
  a: ['Failed password', 'wget *; chmod']
  condition: a
---
title: All keywords
logsource: {product: linux}
detection:
  a: {'|all': [sshd, root]}
  condition: a
---
title: Filter on a missing field
logsource: {product: linux}
detection:
  a: {Image|endswith: sh}
  filter: {ParentImage|endswith: /sshd}
  condition: a and not filter
---
title: And binds before or
logsource: {product: linux}
detection:
  a: {User: root}
  b: {Image|startswith: /tmp/}
  c: {CommandLine|contains: curl}
  condition: c or not a and b
---
title: Brackets and quantifiers
logsource: {product: linux}
detection:
  one_a: {User: www-data}
  one_b: {Image|startswith: /tmp/}
  both_a: {Image|contains: s}
  both_b: {ParentImage|contains: /}
  condition: (1 of one_* or all of both_*) and not (one_b and both_b)
---
title: All of them
logsource: {product: linux}
detection:
  a: {User: root}
  b: {Image|endswith: sh}
  condition: all of them
---
title: List of conditions
logsource: {product: linux}
detection:
  a: {User: ann}
  b: {DestinationPort: 22}
  condition: [a, b]
