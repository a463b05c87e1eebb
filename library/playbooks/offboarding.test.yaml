# Every branch of offboarding.
playbook: offboarding
inputs: {user: &user user@corp.example, directories: [okta, google-workspace]}
fakes:
  disable: {output: {user: *user, disabled: true}}
  sign_out: {output: {user: *user}}
  leave_github: {output: {role: member}}
  unfinished: {output: {id: INC-1}}

cases:
  each account is disabled before its sessions end:
    inputs: {github_user: octocat}
    expect: {run: succeeded, order: [disable, sign_out, leave_github], asked: [{step: sign_out, times: 2}]}

  an employee need not be on GitHub:
    expect: {run: succeeded, steps: {leave_github: skipped}}

  a directory that fails holds up no other, and fails the run:
    inputs: {github_user: octocat}
    fakes: {disable: {item: okta, error: denied}}
    expect:
      run: failed
      steps: {sign_out: succeeded, leave_github: succeeded}
      asked: [{step: disable, times: 2}, {step: unfinished, with: {description: "Left to do: disable the account in okta"}}]

  sessions and a membership that remain are named:
    inputs: {github_user: octocat}
    fakes: {sign_out: {item: okta, error: denied}, leave_github: {error: denied}}
    expect: {run: failed, asked: [{step: unfinished, with: {description: "Left to do: end the sessions in okta; remove the member from GitHub"}}]}

  a name that no directory knows removes nobody from GitHub:
    inputs: {github_user: octocat}
    fakes: {disable: {error: not_found}}
    expect: {run: failed, steps: {sign_out: skipped, leave_github: skipped}}
