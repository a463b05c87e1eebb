# Every branch of offboarding.
playbook: offboarding
inputs: {user: &user user@corp.example, directories: [okta, google-workspace]}
fakes:
  disable: {output: {user: *user, disabled: true}}
  sign_out: {output: {user: *user}}
  leave_github: {output: {role: member}}

cases:
  each account is disabled before its sessions end:
    inputs: {github_user: octocat}
    expect: {run: succeeded, order: [disable, sign_out, leave_github], asked: [{step: sign_out, times: 2}]}

  an employee need not be on GitHub:
    expect: {run: succeeded, steps: {leave_github: skipped}}

  a directory that fails holds up no other, and fails the run:
    fakes: {disable: {error: denied}}
    expect: {run: failed, asked: [{step: disable, times: 2}]}
