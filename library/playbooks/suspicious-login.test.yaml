# Every branch of suspicious-login.
playbook: suspicious-login
config: {identity_provider: okta}
fakes:
  alert: {output: {}}
  sign_out: {output: {user: &user user@corp.example}}

cases:
  the user of an alert confirms the login:
    event:
      class_uid: 2004
      finding_info: {types: [suspicious_login]}
      evidences: [{user: {name: *user}, src_endpoint: {ip: 203.0.113.9}}]
    fakes: {ask: {output: {answered: true, answer: "yes"}}}
    expect: {run: succeeded, asked: [{step: ask, with: {to: "email:user@corp.example"}}], steps: {alert: skipped, sign_out: skipped}}

  the user denies it:
    inputs: &login {user: *user, ip: 203.0.113.9}
    fakes: {ask: {output: {answered: true, answer: "no"}}}
    expect: {run: succeeded, asked: [{step: alert, with: {severity: critical}}, {step: sign_out}]}

  silence is not a yes:
    inputs: *login
    fakes: {ask: {output: {answered: false}}}
    expect: {run: succeeded, asked: [{step: alert, with: {severity: high}}, {step: sign_out}]}

  a mail that cannot be sent is not a yes:
    inputs: *login
    fakes: {ask: {error: refused}}
    expect: {run: succeeded, asked: [{step: sign_out}], outputs: {outcome: user@corp.example could not be asked about the login}}
